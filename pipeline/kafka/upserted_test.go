package kafka

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file has what the tests of repairs share. They judge a topic by the table that a database would have after
// upserting its records.

// row identifies a result in such a table.
type row struct {
	start, end time.Time
	key        string
}

// upsert is one record of a sink or of an updates topic.
type upsert struct {
	row
	count    int64
	revised  bool
	warnings stream.Warnings

	isWithdrawal bool // It is the tombstone of its row.
}

func warningsIn(r *kgo.Record) stream.Warnings {
	return stream.ParseWarnings(strings.Join(records.WarningsOf(r), ","))
}

// upserts returns the results of a topic in their order, without partial ones.
func (w *world) upserts(topic string) (all []upsert) {
	w.t.Helper()
	for _, r := range w.inOrder(topic) {
		if start, end, ok := records.Withdrawn(r); ok {
			withdrawn := row{time.Unix(0, start).UTC(), time.Unix(0, end).UTC(), string(r.Key)}
			all = append(all, upsert{row: withdrawn, isWithdrawal: true})
			continue
		}
		var v struct {
			Time   float64
			Size   float64 `json:"window_size"`
			Status string  `json:"window_status"`
			Count  int64
		}
		if err := json.Unmarshal(r.Value, &v); err != nil {
			w.t.Fatal(err)
		}
		if v.Status == "partial" {
			continue
		}
		start := time.Unix(int64(v.Time-v.Size/2), 0).UTC()
		end := start.Add(time.Duration(v.Size) * time.Second)
		all = append(all, upsert{row{start, end, string(r.Key)}, v.Count, v.Status == "revised", warningsIn(r), false})
	}
	return all
}

// table returns the last count of each result in a topic.
func (w *world) table(topic string) map[row]int64 {
	w.t.Helper()
	table := map[row]int64{}
	for _, u := range w.upserts(topic) {
		table[u.row] = u.count
	}
	return table
}

// wantCounts compares the counts in the table of a topic, sorted by window and key.
func (w *world) wantCounts(topic string, want ...int64) {
	w.t.Helper()
	table := w.table(topic)
	rows := slices.SortedFunc(maps.Keys(table), func(a, b row) int {
		if order := a.start.Compare(b.start); order != 0 {
			return order
		}
		return strings.Compare(a.key, b.key)
	})
	var got []int64
	for _, r := range rows {
		got = append(got, table[r])
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("%s has the counts %v, want %v", topic, got, want)
	}
}

// wantLog checks that a log has all of some phrases.
func (w *world) wantLog(log string, phrases ...string) {
	w.t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(log, phrase) {
			w.t.Errorf("the log does not say %q:\n%s", phrase, log)
		}
	}
}

// mustRun runs a spec to the end, closes its windows, and returns its log.
func (w *world) mustRun(text string, flags ...func(*Config)) string {
	w.t.Helper()
	log, err := w.runWith(text, func(c *Config) {
		for _, flag := range flags {
			flag(c)
		}
	})
	if err != nil {
		w.t.Fatalf("%v\n%s", err, log)
	}
	return log
}

func resumeFromSink(c *Config) { c.FromSink = true }

// backfill runs a backfill of a spec up to now, and returns its first report and its log.
func (w *world) backfill(text string, request BackfillRequest, flags ...func(*Config)) (BackfillReport, string, error) {
	w.t.Helper()
	time.Sleep(time.Minute) // the windows that have just ended are past their grace
	var log bytes.Buffer
	cfg := w.config("")
	cfg.Registries = nil
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	for _, flag := range flags {
		flag(&cfg)
	}
	if request.To.IsZero() {
		request.To = time.Now()
	}
	reports, err := Backfill(w.t.Context(), cfg, []*planner.Plan{testkit.Parsed(w.t, text)}, request)
	if len(reports) == 0 {
		return BackfillReport{}, log.String(), err
	}
	return reports[0], log.String(), err
}

// putEvery writes n records of the device a into the first partition of a topic, a step apart.
func (w *world) putEvery(topic string, first time.Time, step time.Duration, n int) {
	w.t.Helper()
	for i := range n {
		at := first.Add(time.Duration(i) * step)
		w.putTexts(topic, 0, at, fmt.Sprintf(`{"id":"a","site":"s","x":1,"t":%d}`, at.Unix()))
	}
}

// putOne writes one such record.
func (w *world) putOne(topic string, at time.Time) { w.putEvery(topic, at, 0, 1) }

// deleteBefore removes the records before an offset from the first partition of a topic.
func (w *world) deleteBefore(topic string, offset int64) {
	w.t.Helper()
	if err := w.fake.DeleteRecords(topic, 0, offset); err != nil {
		w.t.Fatal(err)
	}
}

// purge removes all records from the first partition of a topic.
func (w *world) purge(topic string) { w.deleteBefore(topic, w.end(stream.Partition{Topic: topic})) }

func (w *world) deleteTopic(topic string) {
	w.t.Helper()
	if _, err := kadm.NewClient(w.client).DeleteTopic(w.t.Context(), topic); err != nil {
		w.t.Fatal(err)
	}
	w.client.PurgeTopicsFromClient(topic)
}

// loseOffsets deletes the consumer group of the pipeline p.
func (w *world) loseOffsets() {
	w.t.Helper()
	if _, err := kadm.NewClient(w.client).DeleteGroup(w.t.Context(), "g.p"); err != nil {
		w.t.Fatal(err)
	}
}

// beforeUpdates returns a Config.Between that calls do before each commit with records for an updates topic.
func beforeUpdates(do func()) func(engine.Client) engine.Client {
	return func(c engine.Client) engine.Client { return interrupted{c, do} }
}

type interrupted struct {
	engine.Client
	do func()
}

func (c interrupted) Commit(commit *engine.Commit) (bool, error) {
	if len(commit.Updates) > 0 {
		c.do()
	}
	return c.Client.Commit(commit)
}

func (r row) String() string {
	return r.key + r.start.Format(" from 15:04") + r.end.Format(" to 15:04")
}
