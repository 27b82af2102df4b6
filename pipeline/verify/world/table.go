package world

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads a sink as a table that keeps the last result of each key and window.

// WantWarnings compares the last result of each day of April and each group with texts such as "3 a: 2 bad-records",
// which have the day, the id of the group if there is one, the count and the header.
func (w *World) WantWarnings(topic string, want ...string) {
	w.T.Helper()
	last := map[string]string{}
	for _, r := range w.InOrder(topic) {
		var value struct {
			Time  float64
			Count int
			ID    string
		}
		if err := json.Unmarshal(r.Value, &value); err != nil {
			w.T.Fatal(err)
		}
		name := strings.TrimSpace(fmt.Sprint(time.Unix(int64(value.Time), 0).UTC().Day(), " ", value.ID))
		last[name] = strings.TrimSpace(fmt.Sprintf("%s: %d %s", name, value.Count, strings.Join(records.WarningsOf(r), ",")))
	}
	if got := slices.Sorted(maps.Values(last)); !slices.Equal(got, want) {
		w.T.Errorf("%s has %q, want %q", topic, got, want)
	}
}

// Row identifies a result in such a table.
type Row struct {
	Start, End time.Time
	Key        string
}

// Upsert is one record of a sink or of an updates topic.
type Upsert struct {
	Row
	Count    int64
	Revised  bool
	Warnings stream.Warnings

	IsWithdrawal bool // It is the tombstone of its row.
}

// WarningsIn returns the warnings in the header of a result.
func WarningsIn(r *kgo.Record) stream.Warnings {
	return stream.ParseWarnings(strings.Join(records.WarningsOf(r), ","))
}

// Upserts returns the results of a topic in their order, without partial ones.
func (w *World) Upserts(topic string) (all []Upsert) {
	w.T.Helper()
	for _, r := range w.InOrder(topic) {
		if start, end, ok := records.Withdrawn(r); ok {
			withdrawn := Row{time.Unix(0, start).UTC(), time.Unix(0, end).UTC(), string(r.Key)}
			all = append(all, Upsert{Row: withdrawn, IsWithdrawal: true})
			continue
		}
		var v struct {
			Time   float64
			Size   float64 `json:"window_size"`
			Status string  `json:"window_status"`
			Count  int64
		}
		if err := json.Unmarshal(r.Value, &v); err != nil {
			w.T.Fatal(err)
		}
		if v.Status == "partial" {
			continue
		}
		start := time.Unix(int64(v.Time-v.Size/2), 0).UTC()
		end := start.Add(time.Duration(v.Size) * time.Second)
		all = append(all, Upsert{Row{start, end, string(r.Key)}, v.Count, v.Status == "revised", WarningsIn(r), false})
	}
	return all
}

// Table returns the last count of each result in a topic.
func (w *World) Table(topic string) map[Row]int64 {
	w.T.Helper()
	table := map[Row]int64{}
	for _, u := range w.Upserts(topic) {
		table[u.Row] = u.Count
	}
	return table
}

// WantCounts compares the counts in the table of a topic, sorted by window and key.
func (w *World) WantCounts(topic string, want ...int64) {
	w.T.Helper()
	table := w.Table(topic)
	rows := slices.SortedFunc(maps.Keys(table), func(a, b Row) int {
		if order := a.Start.Compare(b.Start); order != 0 {
			return order
		}
		return strings.Compare(a.Key, b.Key)
	})
	var got []int64
	for _, r := range rows {
		got = append(got, table[r])
	}
	if !slices.Equal(got, want) {
		w.T.Errorf("%s has the counts %v, want %v", topic, got, want)
	}
}

// String describes the row in the message of a failed test.
func (r Row) String() string {
	return r.Key + r.Start.Format(" from 15:04") + r.End.Format(" to 15:04")
}
