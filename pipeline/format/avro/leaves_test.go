package avro

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/twmb/avro"
)

func shownLeaves(leaves []stream.Leaf) string {
	var all []string
	for _, l := range leaves {
		text := l.Range() + ":" + strings.Fields("plain decimal mixed quoted boolean time word null string")[l.Kind]
		if l.Unreadable {
			text += "!"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func TestJSONLeaves(t *testing.T) {
	for _, c := range []struct{ within, body, want string }{
		{"", `{"a":1e400,"b":"\u0032","c":"x","d":NaN,"e":true,"f":"-Inf"}`, "a:plain b:quoted c:word d:null e:boolean f:null"},
		{"", `{"a":{"b":1},"a":{"c":2},"e":{},"f":[]}`, "a.c:plain"},
		{"", `{"p":["x",1,2],"g":[[1],[1,2]],"l":[{"v":1},{"w":1}]}`, "p[0:1]:word p[1:3]:plain g[0:2][0:2]:plain l[0:1].v:plain l[1:2].w:plain"},
		{"d[1].e", `{"x":1,"d":[0,"{\"e\":{\"y\":1}}"]}`, "y:plain"},
		{"d", `{"d":[1]}`, "value:plain"},
		{"", `{"a":1,}`, ""},
		{"", strings.Repeat(`{"a":`, 5000), ""},
	} {
		if got := shownLeaves(plainjson.Leaves([]byte(c.body), c.within)); got != c.want {
			t.Errorf("%.60s\ngot  %s\nwant %s", c.body, got, c.want)
		}
	}
}

func TestAvroLeaves(t *testing.T) {
	const text = `{"type":"record","name":"E","fields":[{"name":"seq","type":"int"},{"name":"id","type":{"type":"fixed","name":"F","size":2}},
		{"name":"after","type":["null",{"type":"record","name":"R","fields":[
			{"name":"s","type":"string"},{"name":"u","type":["int","string"]},{"name":"odd","type":["float",{"type":"array","items":"int"}]},
			{"name":"level","type":{"type":"record","name":"VariableScaleDecimal","connect.name":"io.debezium.data.VariableScaleDecimal",
				"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}},
			{"name":"m","type":{"type":"map","values":{"type":"array","items":"double"}}},{"name":"next","type":["null","R"]},{"name":"on","type":"boolean"}]}]}]}`
	s, err := mustParse(t, text).Within("after")
	if err != nil {
		t.Fatal(err)
	}
	body, err := avro.MustParse(text).Encode(map[string]any{"seq": 1, "id": []byte("ab"), "after": map[string]any{
		"s": "7", "u": "x", "odd": float32(1), "level": map[string]any{"scale": 1, "value": []byte{5}},
		"m": map[string]any{"k": []float64{1, 2}}, "next": nil, "on": true,
	}})
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprintln(shownLeaves(s.Leaves(nil))) + shownLeaves(s.Leaves(body))
	want := "s:string u:mixed odd:plain! odd[0:8]:plain! level:decimal m.KEY[0:8]:plain on:boolean\n" +
		"s:quoted u:mixed odd:plain! level:decimal m.k[0:2]:plain on:boolean"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	for end := range body { // a record that is cut short has the leaves before the cut
		if got := shownLeaves(s.Leaves(body[:end])); !strings.Contains(want, got) && !strings.Contains(got, "m.k[0:1]") {
			t.Errorf("%d bytes have %s", end, got)
		}
	}
}
