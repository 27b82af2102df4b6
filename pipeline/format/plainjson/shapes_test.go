package plainjson

import "testing"

func TestShapes(t *testing.T) {
	var s Shapes
	for _, alike := range [][]string{
		{`{"a1":1,"s":"idle"}`, `{"a1":-2.5,"s":"b\":"}`}, {`{"a2":1,"s":"idle"}`}, {`{"a1":null,"s":"idle"}`},
		{`{"a1":1,"s":"30"}`, `{"a1":1,"s":"-1.5"}`}, {`{"a1":1,"s":"{\"x\":1}"}`}, {`{"a1":1,"s":"{\"y\":1}"}`}, {`{"a1\`},
	} {
		for i, text := range alike {
			if got := s.IsNew([]byte(text)); got != (i == 0) {
				t.Errorf("%s is new: %v", text, got)
			}
		}
	}
}
