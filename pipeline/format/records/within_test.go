package records

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// rowsOfRecord decodes one record of plain JSON. It returns the first field of its rows, and how the others count.
func rowsOfRecord(t *testing.T, source, value string) string {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, source: {topics: t, format: json, "+source+"}}}")
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	s.WatchNumbers()
	var to Buffer
	to.Reserve(1)
	r := &kgo.Record{Topic: "t", Value: []byte(value), Timestamp: time.Unix(100, 0)}
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{r}, &to); err != nil {
		t.Fatal(err)
	}
	b := &to.Batches[0]
	_, rows, _ := b.Count(0)
	switch {
	case len(b.Bad) == 0:
		return fmt.Sprintf("%v of %d", b.Numbers[b.Fields[0].Slot], rows)
	case b.Bad[0].LeftOut:
		return fmt.Sprintf("%d left out, %d deleted", rows, b.Bad[0].Deleted)
	}
	return fmt.Sprintf("%d bad: %s", rows, b.Bad[0].Reason)
}

func TestRowsOfArraysAndBareValues(t *testing.T) {
	const rows, nested = "within: rows", "within: d.r, fields: x"
	for name, c := range map[string]struct{ source, value, want string }{
		"readings":               {rows, `{"n":9,"rows":[{"x":1},{"x":3}]}`, "[1 3] of 2"},
		"a field joins later":    {rows, `{"rows":[{"x":1},{"x":3,"y":4}]}`, "[1 3] of 2"},
		"one without an array":   {rows, `{"rows":{"x":1}}`, "[1] of 1"},
		"in lines":               {rows, "{\"rows\":[{\"x\":1},{\"x\":2}]}\n{\"rows\":{\"x\":3}}", "[1 2 3] of 3"},
		"in a string":            {rows, `{"rows":"[{\"x\":1},{\"x\":2}]"}`, "[1 2] of 2"},
		"numbers":                {rows, `{"rows":[1, 2.5 ,null,[4]]}`, "[1 2.5 4] of 4"},
		"empty":                  {rows, `{"rows":[ ]}`, "1 left out, 0 deleted"},
		"null":                   {rows, `{"rows":null}`, "1 left out, 0 deleted"},
		"missing":                {rows, `{"row":[{"x":1}]}`, "1 bad: the record has no object at rows"},
		"no array":               {rows, `{"rows":1}`, "1 bad: the record has no object at rows"},
		"a word":                 {rows, `{"rows":[{"x":1},"a"]}`, `2 bad: object 2 of the record: "\"a\"" is not a JSON object`},
		"cut off":                {rows, `{"rows":[{"x":1},{"x":`, "1 bad: invalid JSON at byte 22 of 22"},
		"too many":               {rows, `{"rows":[` + strings.Repeat("1,", format.MaxRows) + `1]}`, "1 bad: the record has more than 10000"},
		"too deep":               {rows, `{"rows":[[[[[[[[[1]]]]]]]]]}`, "1 bad: object 1 of the record: the path of within goes through more than 8"},
		"one device has none":    {nested, `{"d":[{},{"r":[{"x":1}]}]}`, "[1] of 1"},
		"no device has any":      {nested, `{"d":[{"s":[{"x":1}]}]}`, "1 bad: the record has no object at d.r"},
		"a device is no object":  {nested, `{"d":[7,{"r":[{"x":1}]}]}`, "2 bad: object 1 of the record: the record has no object"},
		"where reads a device":   {nested + ", where: $record.d.id == 1", `{"d":[{"id":2,"r":[{"x":"a"}]},{"id":1,"r":[{"x":5}]}]}`, "[5] of 2"},
		"it passes a bad row":    {nested + ", where: $record.d.id == 1", `{"d":[{"id":1,"r":[{"x":"a"}]}]}`, "1 bad: object 1"},
		"it passes too many":     {nested + ", where: $record.d.id == 1", `{"d":[{"id":1,"r":[` + strings.Repeat("{},", format.MaxRows) + `{}]}]}`, "1 bad"},
		"where reads the record": {nested + ", where: $record.v == 1", `{"v":2,"d":[{"s":1}]}`, "[NaN] of 1"}, // it does not pass
		"a bare number":          {"", " 21.5\n", "[21.5] of 1"},
		"a bare string":          {"fields: value", `"21.5"`, "[21.5] of 1"},
		"a bare boolean":         {"fields: value", `true`, "[1] of 1"},
		"value is not read":      {"fields: x", `21.5`, `1 bad: "21.5" is not a JSON object; to read a bare value, refer to it in the spec as the field "value"`},
		"more than a value":      {"", `1,"x":2`, "1 bad: invalid JSON at byte 0"},
		"bare null":              {"", `null`, "1 bad: invalid JSON at byte 0"},
	} {
		if got := rowsOfRecord(t, c.source, c.value); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyChangeStreamsHaveDeletions(t *testing.T) {
	f := func(within, value, want string) {
		t.Helper()
		if got := rowsOfRecord(t, "within: "+within, value); got != want {
			t.Errorf("%s within %s: got %s, want %s", value, within, got, want)
		}
	}
	const deleted, filtered = "1 left out, 1 deleted", "1 left out, 0 deleted"
	f("after", `{"before":{"x":1},"after":null,"op":"d"}`, deleted)
	f("payload.after", `{"payload":{"after":null,"op":"d"}}`, deleted)
	f("after.items", `{"after":null,"op":"d"}`, deleted)
	f("fullDocument", `{"operationType":"delete","fullDocument":null}`, deleted)
	f("payload", `{"schema":null,"payload":null}`, deleted)
	f("after", `[{"after":null},{"after":null}]`, "2 left out, 2 deleted")

	f("before", `{"before":null,"after":{"x":1},"op":"c"}`, filtered)
	f("uplink_message.decoded_payload", `{"uplink_message":{"decoded_payload":null}}`, filtered)
	f("payload", `{"device":"a","payload":null}`, filtered)
	f("readings", `{"readings":[null,null]}`, "2 left out, 0 deleted")
}

func TestSamplesOfArrays(t *testing.T) {
	value := []byte(`{"site":"a","d":[{"id":1,"r":[{"x":1},{"x":2}]},{"id":2,"r":[{"y":3}]}]}`)
	if got := fmt.Sprint(ObjectsOf(value)); got != "[d d.r]" {
		t.Errorf("within could be %s", got)
	}
	all, err := SamplesOf(value, "d.r")
	if err != nil || len(all) != 2 {
		t.Fatalf("got %d samples, %v", len(all), err)
	}
	if id, fits, _ := all[1].Describe("$record.d.id", stream.Number); id != "2" || !fits || fmt.Sprint(all[1].Known()) != "[y]" {
		t.Errorf("the second sample has the id %s, and %v", id, all[1].Known())
	}
}
