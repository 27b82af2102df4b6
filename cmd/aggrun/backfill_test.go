package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// backfillStage has a topic of plain JSON, MY-in, with two partitions.
type backfillStage struct {
	*stage
	topic string
}

var backfillEpoch = time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)

func newBackfillStage(t *testing.T) backfillStage {
	s := newStage(t)
	return backfillStage{s, s.CreateTopic(t, "in", 2)}
}

// reading returns a record of a group, at a second after backfillEpoch.
func (s backfillStage) reading(partition int32, second int, group string, x float64) *kgo.Record {
	at := backfillEpoch.Add(time.Duration(second) * time.Second)
	return &kgo.Record{Topic: s.topic, Partition: partition, Timestamp: at, Value: fmt.Appendf(nil, `{"t": %d, "g": %q, "x": %v}`, at.Unix(), group, x)}
}

// fill writes one record per second to each partition: of group a to the first, of b to the second.
func (s backfillStage) fill(from, to int) {
	var all []*kgo.Record
	for second := from; second < to; second++ {
		all = append(all, s.reading(0, second, "a", 1), s.reading(1, second, "b", 0.1*float64(second)))
	}
	s.produce(all...)
}

// pipeline writes a spec. window is a size, or a mapping in braces. The records of these tests cover a few minutes at
// most, so the window gets a grace period that lets the live pipeline close most of them.
func (s backfillStage) pipeline(window, formula string, more ...string) string {
	if !strings.HasPrefix(window, "{") {
		window = "{size: " + window + "}"
	}
	window = strings.TrimSuffix(window, "}") + ", grace: 1s}"
	return s.spec(fmt.Sprintf(`
pipelines:
  MY-p:
    source: {topics: MY-in, format: json}
    window: %s
    group_by: [g]
    min_sample_size: 1
    aggregates: {total: "%s"}
    sink: {topic: MY-out, partitions: 1, config: {retention.ms: -1}}
%s`, window, formula, strings.Join(more, "\n")))
}

func backfillArgs(spec string, from, to int, more ...string) []string {
	at := func(second int) string {
		return backfillEpoch.Add(time.Duration(second) * time.Second).Format(time.RFC3339)
	}
	return append([]string{"backfill", "-f", spec, "--from", at(from), "--to", at(to)}, more...)
}

// backfill runs a backfill that has to write some results.
func (s backfillStage) backfill(written int, spec string, from, to int, more ...string) outcome {
	s.t.Helper()
	o := s.must(backfillArgs(spec, from, to, more...)...)
	if !strings.Contains(o.stdout, fmt.Sprintf("; %d result%s written", written, textIf(written != 1, "s"))) {
		s.t.Fatalf("want %d results written, got:\n%s%s", written, o.stdout, o.stderr)
	}
	return o
}

// upserted returns the last value of each key and timestamp in a sink, and the number of its records.
func (s backfillStage) upserted(sink string) (map[string]string, int) {
	values, all := map[string]string{}, s.records(s.Prefix+sink)
	for _, r := range all {
		values[fmt.Sprintf("%s %v", r.Key, r.Timestamp.Sub(backfillEpoch).Seconds())] = string(r.Value)
	}
	return values, len(all)
}

// wantTotal checks the last result of a key and the middle of a window.
func (s backfillStage) wantTotal(sink, id string, want float64) {
	s.t.Helper()
	values, _ := s.upserted(sink)
	var result struct{ Total float64 }
	if err := json.Unmarshal([]byte(values[id]), &result); err != nil || result.Total != want {
		s.t.Errorf("%s in %s is %s, want a total of %v", id, sink, values[id], want)
	}
}

func (s backfillStage) wantSaid(o outcome, text string) {
	s.t.Helper()
	if !strings.Contains(o.stderr, text) {
		s.t.Errorf("want %q in:\n%s", text, o.stderr)
	}
}

func TestEndToEndBackfillElsewhere(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 100)
	spec := s.pipeline("{size: 20s, advance: 10s}", "mean(x) + median(x)")
	s.must("run", "-f", spec, "--until-end")

	// Two at once, whose ranges overlap. Only the windows from 10 to 30, and so on until 50 to 70, lie within.
	other := s.start(backfillArgs(spec, 5, 55, "--sink", s.Prefix+"copy")...)
	s.must(backfillArgs(spec, 20, 75, "--sink", s.Prefix+"copy")...)
	s.endsWithin(other, patient)
	want, _ := s.upserted("out")
	maps.DeleteFunc(want, func(id, _ string) bool {
		return !slices.Contains([]string{"20", "30", "40", "50", "60"}, strings.Fields(id)[1])
	})
	if got, n := s.upserted("copy"); n != 10 || !maps.Equal(got, want) {
		t.Errorf("%d results:\n%v\nwant those of the live pipeline:\n%v", n, got, want)
	}
	s.backfill(0, spec, 5, 75, "--sink", s.Prefix+"copy")

	o := s.run(backfillArgs(s.pipeline("{size: 20s, advance: 10s}", "max(x)"), 5, 75, "--sink", s.Prefix+"copy")...)
	s.wantSaid(o, "from another version of the spec")
}

func TestEndToEndBackfillOverwrite(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 305)
	wrong, right := s.pipeline("10s", "2 * sum(x)"), s.pipeline("10s", "sum(x)")
	s.must("run", "-f", wrong, "--until-end")
	s.produce(s.reading(0, 12, "a", 100), &kgo.Record{Topic: s.topic, Value: []byte("no JSON")})

	o := s.backfill(40, right, 0, 200, "--overwrite")
	s.wantSaid(o, "that could not be used")
	s.wantTotal("out", `["a"] 15`, 110)
	s.backfill(0, right, 0, 200, "--overwrite")
	s.produce(s.reading(1, 3, "a", 5))
	s.backfill(0, right, 0, 10, "--only-missing")
	s.backfill(1, right, 0, 200, "--overwrite")
	s.wantTotal("out", `["a"] 5`, 15)
	s.backfill(40, wrong, 0, 200, "--overwrite")
	s.backfill(40, right, 0, 200, "--overwrite")
	if topics, err := s.admin.ListTopics(s.context()); err != nil || topics.Has(s.Prefix+"p-dead-letter") {
		t.Errorf("the backfill has created the topic of dead letters, or: %v", err)
	}

	// The sink ends with old windows. What is deployed, and where it continues, follows from those before.
	if o := s.must("plan", "-f", s.pipeline("20s", "sum(x)")); !strings.Contains(o.stdout, "10s -> 20s") {
		t.Errorf("plan does not know the deployed window:\n%s", o.stdout)
	}
	_, before := s.upserted("out")
	s.must("run", "-f", right, "--until-end", "--close-open", "--resume-from-sink", "--group", s.Prefix+"lost")
	if _, after := s.upserted("out"); after != before+2 {
		t.Errorf("%d results after the offsets were lost, want 2", after-before)
	}
}

func TestEndToEndBackfillOnlyMissing(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 65)
	spec := s.pipeline("10s", "sum(x)")
	s.must("run", "-f", spec, "--until-end", "--start", "2024-01-01T00:00:30Z")
	s.produce(s.reading(0, 41, "c", 7))

	o := s.backfill(3*2+1, spec, 0, 1000, "--only-missing")
	s.wantSaid(o, "after=2024-01-01T00:01:00Z")
	s.wantTotal("out", `["c"] 45`, 7)
	s.backfill(0, spec, 0, 1000, "--only-missing")
	s.must("run", "-f", spec, "--until-end", "--close-open")
	if values, n := s.upserted("out"); n != 7*2+1 || len(values) != n {
		t.Errorf("%d results of %d windows and groups, want 15 of each", n, len(values))
	}
}

func TestEndToEndBackfillWithoutLivePipeline(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 65)
	spec := s.pipeline("10s", "sum(x)")
	removed := kadm.Offsets{}
	removed.AddOffset(s.topic, 1, 15, -1)
	if _, err := s.admin.DeleteRecords(s.context(), removed); err != nil {
		t.Fatal(err)
	}
	s.wantSaid(s.run(backfillArgs(spec, 0, 20, "--overwrite")...), "The source is complete from 2024-01-01T00:00:20Z")
	s.wantSaid(s.backfill(4, spec, 0, 40, "--overwrite"), "retention has removed")

	s.wantSaid(s.run("run", "-f", spec, "--until-end"), "windows would be written twice")
	s.must("run", "-f", spec, "--until-end", "--resume-from-sink")
	if values, n := s.upserted("out"); n != 8 || len(values) != n {
		t.Errorf("%d results of %d windows and groups, want 8 of each", n, len(values))
	}
}

// Timestamps say nothing about event times here: some are far before them, and some far after.
func TestEndToEndBackfillTimeField(t *testing.T) {
	s := newBackfillStage(t)
	for second := range 30 {
		r := s.reading(int32(second%2), second, "a", 1)
		r.Timestamp = r.Timestamp.Add(time.Duration(second/10*2-3) * 24 * time.Hour)
		s.produce(r)
	}
	spec := s.spec(`
pipelines:
  MY-p: {source: {topics: MY-in, format: json, time: {field: t}}, window: {size: 10s, grace: 1s}, aggregates: {total: sum(x)}, sink: {config: {retention.ms: -1}}}
`)
	s.backfill(2, spec, 10, 30, "--sink", "{topic}-before")
	s.must("run", "-f", spec, "--until-end")
	s.backfill(2, spec, 10, 30, "--sink", "{topic}-after")
	for _, sink := range []string{"in-before", "in-after"} {
		s.wantTotal(sink, s.topic+" 15", 10)
		s.wantTotal(sink, s.topic+" 25", 10)
	}
}

func TestEndToEndBackfillSecondStage(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 100)
	const second = `  MY-a-minute: {source: {topics: MY-out, format: json, where: 'g == "a"'}, window: 1m, aggregates: {total: sum(total)}, sink: {topic: MY-minutes, config: {retention.ms: -1}}}`
	s.must("run", "-f", s.pipeline("10s", "2 * sum(x)", second), "--until-end")
	o := s.backfill(12, s.pipeline("10s", "sum(x)", second), 0, 60, "--overwrite")
	s.wantSaid(o, "Pipeline "+s.Prefix+"a-minute reads these results")
	s.wantTotal("minutes", s.Prefix+"a-minute 30", 60)
}

// The second stage has its count of records after each repair of the first, and other values.
func TestEndToEndBackfillSecondStageAgain(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 200)
	const second = `  MY-a-minute: {source: {topics: MY-out, format: json, where: 'g == "a" && total < 100'}, window: 1m, aggregates: {total: sum(total)}, sink: {topic: MY-minutes, partitions: 1, config: {retention.ms: -1}}}`
	s.must("run", "-f", s.pipeline("10s", "3 * sum(x)", second), "--until-end")
	repair := func(formula string, want float64, more ...string) {
		t.Helper()
		s.must(backfillArgs(s.pipeline("10s", formula, second), 0, 60, append(more, "--overwrite")...)...)
		s.wantTotal("minutes", s.Prefix+"a-minute 30", want)
	}
	repair("2 * sum(x)", 120, "--max-lateness", "10s") // the new results come after much later windows
	repair("sum(x)", 60)
	s.produce(s.reading(0, 12, "a", 100))
	repair("sum(x)", 50) // where leaves out the new result, and so the one that it replaces
	_, before := s.upserted("minutes")
	repair("sum(x)", 50)
	if _, after := s.upserted("minutes"); after != before {
		t.Errorf("a second run wrote %d results", after-before)
	}
}

func TestEndToEndBackfillMaxLateness(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 30)
	s.produce(s.reading(0, 2, "a", 100))
	s.fill(30, 100)
	s.produce(s.reading(0, 12, "a", 1000))
	s.must("run", "-f", s.pipeline("10s", "sum(x) + 1"), "--until-end")
	spec := s.pipeline("10s", "sum(x)")

	// The scan ends before the last record, which the live pipeline has counted. So its window is kept.
	o := s.backfill(2, spec, 0, 20, "--overwrite", "--max-lateness", "30s")
	s.wantSaid(o, "Records that came after --max-lateness are missing")
	s.wantSaid(o, "These results are kept, because --max-lateness may have left records out")
	s.wantTotal("out", `["a"] 5`, 110)
	s.wantTotal("out", `["a"] 15`, 1011)
	if o = s.backfill(2, spec, 0, 20, "--overwrite"); !strings.Contains(o.stdout, "(replacing 2), 2 already present") {
		t.Errorf("the summary is %s", o.stdout)
	}
	s.backfill(0, spec, 0, 20, "--overwrite", "--max-lateness", "30s")
	s.wantTotal("out", `["a"] 15`, 1010)
}

func TestEndToEndBackfillEmptyRange(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(100, 120)
	s.produce(&kgo.Record{Topic: s.topic, Timestamp: backfillEpoch.Add(135 * time.Second), Value: []byte("no JSON")})
	spec := s.pipeline("10s", "sum(x)")
	s.backfill(0, spec, 0, 50, "--overwrite") // the bad record is not why it is empty
	s.wantSaid(s.run(backfillArgs(spec, 130, 140, "--overwrite")...), "the requested windows have no usable record")
}

func TestEndToEndBackfillIntoSinkOfAnother(t *testing.T) {
	s := newBackfillStage(t)
	s.fill(0, 35)
	s.must("run", "-f", s.pipeline("10s", "sum(x)"), "--until-end")
	const other = `pipelines: {MY-q: {source: {topics: MY-in, format: json}, window: 5s, aggregates: {top: max(x)}, sink: %s}}`
	o := s.run(backfillArgs(s.spec(fmt.Sprintf(other, "MY-own")), 0, 10, "--sink", s.Prefix+"out")...)
	s.wantSaid(o, fmt.Sprintf("is the sink of pipeline %q", s.Prefix+"p"))
	s.backfill(2, s.spec(fmt.Sprintf(other, "MY-out")), 0, 10, "--only-missing")
}

// A day of UTC holds no whole day of Berlin. The last line says so, and its advice works.
func TestEndToEndBackfillOfALocalDay(t *testing.T) {
	const day = 24 * 3600
	s := newBackfillStage(t)
	s.produce(s.reading(0, 3600, "a", 1), s.reading(0, 7200, "a", 3))
	spec := s.pipeline("{size: 1h, timezone: Europe/Berlin}", "increase(x)", "    rollups: [1d]")
	o := s.backfill(2, spec, 0, day, "--overwrite")
	advice := "--from 2024-01-01T00:00:00+01:00 --to 2024-01-03T00:00:00+01:00"
	if _, last, _ := strings.Cut(o.stdout, "rollup 1d: "); !strings.HasPrefix(last, "no window of 1d lies entirely between") || !strings.Contains(last, advice) {
		t.Errorf("want the reason and %s in the last line of:\n%s", advice, o.stdout)
	}
	if s.wantSaid(o, "To avoid counting that growth twice"); strings.Contains(o.stderr, "--overwrite") {
		t.Errorf("--overwrite is given, and advised:\n%s", o.stderr)
	}
	s.must(append([]string{"backfill", "-f", spec, "--overwrite"}, strings.Fields(advice)...)...)
	if _, n := s.upserted("out-1d"); n != 1 {
		t.Errorf("%d results of days, want 1", n)
	}
}
