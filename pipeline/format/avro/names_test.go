package avro

import (
	"fmt"
	"testing"

	hamba "github.com/hamba/avro/v2"
)

func TestNamesBeyondTheStandard(t *testing.T) {
	s := mustParse(t, `{"type":"record","name":"Größe","namespace":"my-plant.1st","fields":[
		{"name":"druck außen","type":{"type":"enum","name":"é","symbols":["a-b"],"default":"a-b"}},
		{"name":"_aggrun45_","type":["null","é"]}]}`)
	fields := s.Root().Fields
	got := fmt.Sprintf("%s|%s|%s|%s|%s", s.Names(), fields[0].Name, fields[0].Type.Symbols, fields[1].Name, fields[1].Type)
	if want := "[my-plant.1st.Größe]|druck außen|[a-b]|_aggrun45_|[null, enum my-plant.1st.é]"; got != want || hamba.SkipNameValidation {
		t.Errorf("got %s, want %s; the library skips its checks: %t", got, want, hamba.SkipNameValidation)
	}
}
