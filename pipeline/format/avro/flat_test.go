package avro

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
)

// wantFlatAsParsed fails unless parseFlat either leaves a text to the parser, or agrees with it. It reports whether
// parseFlat has taken the text.
func wantFlatAsParsed(t *testing.T, text string) bool {
	t.Helper()
	flat := parseFlat(text)
	if flat == nil {
		return false
	}
	if parsed, err := parseType(text, nil); err != nil || !reflect.DeepEqual(flat, parsed) {
		t.Fatalf("%s gives %+v, but the parser gives %+v (%v)", text, flat, parsed, err)
	}
	return true
}

func TestFlatSchemasAreWhatTheParserMakesOfThem(t *testing.T) {
	g := &generator{Rand: rand.New(rand.NewPCG(59, 1))}
	keys := []string{"doc", "doc", "units", "description", "default", "default", "Units", "Doc", "Default", "aliases", "logicalType", "name", "type"}
	values := []any{"m", "m", "", "a < b", "é\n", "f0", "double", nil, 1, 1e30, []any{}, []any{"old"}, map[string]any{"b": 1, "a": 2}}
	taken := 0
	for range testsize.Rounds(1500, 30_000) {
		record := g.record(g.IntN(5))
		for _, object := range append(record["fields"].([]any), record) {
			if g.IntN(3) == 0 {
				object.(map[string]any)[keys[g.IntN(len(keys))]] = values[g.IntN(len(values))]
			}
		}
		if wantFlatAsParsed(t, toJSON(record)) {
			taken++
		}
	}
	if taken < 200 {
		t.Errorf("only %d schemas were flat", taken)
	}
}

func TestFlatSchemaTellsNoDefaultFromNull(t *testing.T) {
	const text = `{"type":"record","name":"R","fields":[{"name":"a","type":["null","long"]},{"name":"b","type":["null","long"],"default":null}]}`
	if !wantFlatAsParsed(t, text) {
		t.Error("the schema does not count as flat")
	}
}

func TestSchemasThatAreNotFlat(t *testing.T) {
	const fixed = `{"type":"array","items":["null",{"type":"fixed","name":"F","size":1}]}`
	for _, text := range []string{
		`{"type":"record","name":"R","fields":[{"name":"a","type":` + fixed + `},{"name":"b","type":` + fixed + `}]}`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":["null","R"]}]}`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"a","type":"int"}]}`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":"int"},null]}`,
		`{"type":"record","name":"R","fields":[{"name":"a"}]}`,
		`{"type":"record","name":"R","fields":[{"name":"a","type":"int"}]} 1`,
		`{"type":"record","name":"R","Namespace":"n","fields":[{"name":"a","type":"int"}]}`,
		`{"type":"double","fields":[{"name":"a","type":"int"}]}`,
		`null`,
	} {
		if wantFlatAsParsed(t, text) {
			t.Errorf("%s counts as flat", text)
		}
	}
}
