package records

import (
	"cmp"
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

// fate decodes one record of plain JSON. It returns the event times of the rows in seconds, or why
// there is no row.
func fate(t *testing.T, source, key, value string) string {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, source: {topics: t, format: json, fields: x, "+source+"}}}")
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	var to Buffer
	to.Reserve(1)
	r := &kgo.Record{Topic: "t", Key: []byte(key), Value: []byte(value), Timestamp: time.Unix(100, 0)}
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{r}, &to); err != nil {
		t.Fatal(err)
	}
	if bad := to.Batches[0].Bad; len(bad) > 0 {
		return cmp.Or(bad[0].Reason, "left out")
	}
	var seconds []int64
	for _, ns := range to.Batches[0].Times {
		seconds = append(seconds, ns/1e9)
	}
	return fmt.Sprint(seconds)
}

func TestFatesOfRecords(t *testing.T) {
	for name, c := range map[string]struct{ source, key, value, want string }{
		"time derived from the key":   {`derive: {at: number($key)}, time: at`, "42", `{"x":1}`, "[42]"},
		"the same of several objects": {`derive: {at: number($key) + x}, time: at`, "42", `[{"x":1},{"x":2}]`, "[43 44]"},
		"a number in a string key":    {`where: $key.value > 150`, "200", `{"x":1}`, "[100]"},
		"another type has no data":    {`within: data, where: '$record.type == "a"'`, "", `{"type":"b"}`, "[100]"}, // a row that does not pass
		"nor a time":                  {`within: data, time: at, where: '$record.type == "a"'`, "", `{"type":"b"}`, "left out"},
		"the wanted type has no data": {`within: data, where: '$record.type == "a"'`, "", `{"type":"a"}`, "no object at data"},
		"within is misspelt":          {`within: dta, where: x > 0`, "", `{"data":{"x":1}}`, "no object at dta"},
		"tombstone of Kafka Connect":  {`within: payload.after`, "", `{"schema":null,"payload":null}`, "left out"},
		"more than an object in text": {`within: data`, "", `{"data":"{\"x\":1},\"y\":{}"}`, "no object at data"},
		"number of the bad object":    {`within: d`, "", `[{"d":null},{"d":{"x":1}},{"d":{"x":"a"}}]`, "object 3 of"},
		"too many objects":            {``, "", strings.Repeat("{}\n", format.MaxRows+1), "more than 10000 objects"},
		"too many elements":           {``, "", "[" + strings.Repeat("{},", 2*format.MaxRows) + "{}]", "more than 10000 objects"},
		"array after a schema id":     {``, "", "\x00\x00\x00\x00\x07" + `[{"x":1},{"x":2}]`, "[100 100]"},
		"schema id of 8 bytes":        {``, "", "\x00\x00\x00\x00\x00\x00\x00\x00\x07" + `{"x":1}`, "[100]"},
		"a byte 0 at the end":         {``, "", `{"x":"+Inf"}` + "\x00", "[100]"},
		"lines encoded twice":         {``, "", `"{\"x\":1}\n{\"x\":2}"`, "[100 100]"},
		"elements encoded twice":      {``, "", `["{\"x\":1}","{\"x\":2}"]`, "[100 100]"},
		"where reads only the key":    {`where: $key.id == 1`, `{"id":2}`, "\x00\x00\x00\x00\x01\x02", "left out"},
		"that key has no JSON":        {`where: $key.id == 1`, `{"id":1}`, "\x00\x00\x00\x00\x01\x02", "begins with byte 0x00"},
		"UTF-16":                      {``, "", "\xff\xfe{\x00}\x00", "UTF-16"},
	} {
		if got := fate(t, c.source, c.key, c.value); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// The start can warn of misspelt names only if it gets a sample.
func TestSampleOfSeveralObjects(t *testing.T) {
	for _, value := range []string{`[{"x":1},{"x":2}]`, `"[{\"x\":1}]"`, `{"x":+Inf}` + "\x00"} {
		if s, ok, err := SampleOf([]byte(value), ""); !ok || fmt.Sprint(s.Known()) != "[x]" {
			t.Errorf("%q: got %v, %t, %v", value, s.Known(), ok, err)
		}
	}
}
