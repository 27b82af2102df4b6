package records

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

// between decodes a record of plain JSON between two good ones, in partition 1 of 2. It describes the batch.
func between(t *testing.T, source string, r kgo.Record) string {
	t.Helper()
	plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, group_by: $key, shard: partition, partitioner: crc32, source: {topics: t, format: json, "+source+"}}}")
	s := New(plan, []*registry.Client{nil}, nil, slog.New(slog.DiscardHandler))
	s.Count = func(string) int { return 2 }
	good := kgo.Record{Key: []byte("a"), Value: []byte(`{"x":1,"after":{"x":1}}`), Timestamp: time.Unix(100, 0)}
	var all []*kgo.Record
	for i, r := range []kgo.Record{good, r, good} {
		r.Topic, r.Partition, r.Offset = "t", 1, int64(i)
		all = append(all, &r)
	}
	var to Buffer
	to.Reserve(len(all))
	if err := s.Decode(t.Context(), stream.Partition{Topic: "t", ID: 1}, all, &to); err != nil {
		return "stop: " + err.Error()
	}
	b := &to.Batches[0]
	if len(b.Bad) != 1 || fmt.Sprint(b.Offsets) != "[0 2]" {
		return fmt.Sprintf("rows %v, bad %v, tombstones %v", b.Offsets, b.Bad, b.Tombstones)
	}
	if bad := b.Bad[0]; !bad.LeftOut {
		return fmt.Sprintf("%d bad: %s", bad.Rows(), bad.Reason)
	}
	return fmt.Sprintf("%d filtered, %d deleted", b.Bad[0].Rows()-b.Bad[0].Deleted, b.Bad[0].Deleted)
}

func TestWhereComesFirst(t *testing.T) {
	const where, here, elsewhere = "where: x > 0", "a", "d"
	stamped, unstamped := time.Unix(100, 0), time.UnixMilli(-1)
	many := `{"x":-1`
	for i := range planner.MostJoined {
		many += fmt.Sprintf(`,"id%d":1`, i)
	}
	for name, c := range map[string]struct {
		source, key, value string
		at                 time.Time
		want               string
	}{
		"no timestamp":           {where, here, `{"x":-1}`, unstamped, "1 filtered"},
		"no timestamp, passes":   {where, here, `{"x":1}`, unstamped, "1 bad: the record has no timestamp"},
		"no timestamp, several":  {where, here, `[{"x":-1},{"x":-2}]`, unstamped, "2 filtered"},
		"one of several passes":  {where, here, `[{"x":-1},{"x":2}]`, unstamped, "2 bad: the record has no timestamp"},
		"no timestamp, deletion": {"within: after", here, `{"after":null}`, unstamped, "0 filtered, 1 deleted"},
		"no key":                 {where, "", `{"x":-1}`, stamped, "1 filtered"},
		"no key, passes":         {where, "", `{"x":1}`, stamped, "1 bad: the record has no key"},
		"misplaced":              {where, elsewhere, `{"x":-1}`, stamped, "1 filtered"},
		"misplaced, passes":      {where, elsewhere, `{"x":1}`, stamped, "stop: topic t, partition 1, offset 1: according to partitioner"},
		"too many fields":        {where, here, many + "}", stamped, "rows [0 1 2], bad []"},
		"deleted and undecoded":  {"within: after, fields: [x, y], " + where, here, `[{"after":null},{"after":{"x":-1,"y":"a"}}]`, stamped, "1 filtered, 1 deleted"},
		"bad among several":      {"fields: x", here, "{\"x\":1}\n{\"x\":\"a\"}\n{\"x\":1}", stamped, "3 bad: object 2"},
		"other key, no JSON":     {`where: '$key == "a"'`, "b", "up", stamped, "1 filtered"},
		"other key, Avro":        {`where: '$key == "a"'`, "b", "\x00\x00\x00\x00\x01\x02", stamped, "1 filtered"},
		"this key, no JSON":      {`where: '$key == "a"'`, here, "up", stamped, "1 bad"},
		"tombstone":              {where, "", "", unstamped, "rows [0 2], bad [], tombstones [1]"},
	} {
		if got := between(t, c.source, kgo.Record{Key: []byte(c.key), Value: []byte(c.value), Timestamp: c.at}); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
