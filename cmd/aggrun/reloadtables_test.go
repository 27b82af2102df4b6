package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestReloadOfATable changes only the file of a lookup table, which two of three pipelines use.
func TestReloadOfATable(t *testing.T) {
	t.Parallel()
	s := stageIn(t, t.TempDir())
	if _, err := s.admin.CreateTopic(s.context(), 1, 1, nil, "a"); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "prices.csv")
	save := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	start := time.Now().Add(-time.Hour)
	send := func(minute time.Duration) {
		s.produce(&kgo.Record{Topic: "a", Key: []byte("k"), Timestamp: start.Add(minute * time.Minute), Value: []byte(`{"id": 7, "v": 1}`)})
	}
	text := fmt.Sprintf(`pipelines:
  p: {source: %s, window: {size: 1m, grace: 1s}, idle: "off", aggregates: {cost: sum(v * t.price)}, sink: {topic: out, partitions: 1}}
  q: {source: %[1]s, window: 1m, aggregates: {top: max(t.price)}, sink: q}
  r: {source: {topics: a, format: json}, window: 1m, operations: sum, sink: r}
`, fmt.Sprintf("{topics: a, format: json, lookup: {t: {file: %q, key: id}}}", file))

	save("id,price\n7,2\n8,5\n")
	send(0)
	send(2)
	w := s.startReloading(text)
	s.awaitResults("out", 1)
	for _, c := range []struct{ table, log string }{
		{"\ufeffprice;id\r\n5;8\r\n2;7\r\n", "unchanged=3"},
		{"", "has no rows"},
		{"id,price\n", "has no rows"},
		{"id,price\n7,9\n8", "prices.csv:3:"},
		{"id,price\n7,9\n7,5\n", "line 2 and line 3"},
		{"id,price\n7,nine\n", "is not a number"},
	} {
		save(c.table)
		w.reload(text, c.log)
	}
	send(4)
	s.awaitResults("out", 2)
	s.wantValues("out", "cost:2 count:1; cost:2 count:1")

	save("id,price\n7,3\n")
	w.reload(text, `changed="[p q]" unchanged=1`)
	send(6)
	s.awaitResults("out", 3)
	s.wantValues("out", "cost:2 count:1; cost:2 count:1; cost:3 count:1")
	if log := s.endsWell(w.work); strings.Count(log, "rows=1 previous_rows=2") != 1 {
		t.Errorf("want the sizes of the table once in the log:\n%s", log)
	}
}
