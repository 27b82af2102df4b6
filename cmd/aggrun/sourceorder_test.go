package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// These tests rearrange the sources of a pipeline on 15 April, when the topics a and b have lost the records of the
// first 14 days. Each topic has the readings of one meter, two a day. The counter has another name and another step
// in each topic, so a series that continues from the wrong sample, or from none, gives a wrong result.

// meterTopic says how the two counters of a topic are called, and by how much they grow with each reading.
type meterTopic struct {
	pooled, own string
	step        float64
}

var meterTopics = map[string]meterTopic{"a": {"n", "x", 1}, "b": {"k", "y", 3}, "c1": {"j", "z", 7}}

// sourceTexts are the sources that the cases name.
var sourceTexts = map[string]string{
	"a":             "topics: a, fields: x, unique: {by: id, within: 40h}",
	"b":             "topics: b, fields: y, unique: {by: id, within: 44h}, map: {k: n}, where: id >= 0, time: {field: at, unit: ms}",
	"c":             "topics: c1, fields: z, derive: {n: j}",
	"b and more":    "topics: [b, more*], fields: y, unique: {by: id, within: 44h}, map: {k: n}, where: id >= 0, time: {field: at, unit: ms}",
	"b like a":      "topics: b, fields: x, unique: {by: id, within: 40h}",
	"a like b":      "topics: a, fields: y, unique: {by: id, within: 44h}, map: {k: n}, where: id >= 0, time: {field: at, unit: ms}",
	"a by regex":    "regex: (a), fields: x, unique: {by: id, within: 40h}",
	"b by regex":    "regex: (b), fields: y, unique: {by: id, within: 44h}, map: {k: n}",
	"plain a":       "topics: a, exclude_fields: [id, at], unique: {by: id, within: 40h}",
	"plain b":       "topics: b, exclude_fields: [id, at], unique: {by: id, within: 40h}",
	"plain a and b": "topics: [a, b], exclude_fields: [id, at], unique: {by: id, within: 40h}",
}

// rearrangement is a change of the sources.
type rearrangement struct {
	name     string
	from, to string // keys of sourceTexts
	sink     string // what follows the name of the pipeline in sink.topic
	meters   string // those whose results have to be exact
	codes    string // of the warnings and errors of plan
}

var rearrangements = []rearrangement{
	{name: "swapped", from: "a, b", to: "b, a", meters: "a b"},
	{name: "alike", from: "plain a, plain b", to: "plain b, plain a", meters: "a b"},
	{name: "apart", from: "a, b", to: "b, a", sink: "-{topic}", meters: "a b"},
	{name: "captures", from: "a by regex, b by regex", to: "b by regex, a by regex", sink: "-{1}", meters: "a b"},
	{name: "widened", from: "a, b", to: "b and more, a", meters: "a b", codes: "pattern-unused"},
	{name: "inserted", from: "a, b", to: "c, a, b", meters: "a b", codes: "topics-added values-changed"},
	{name: "insertedapart", from: "a, b", to: "c, a, b", sink: "-{topic}", meters: "a b", codes: "topics-added values-changed"},
	{name: "second", from: "b", to: "c, b", meters: "b", codes: "topics-added values-changed"},
	{name: "removed", from: "a, b", to: "b", meters: "b", codes: "field-removed topics-dropped windows-partial"},
}

func (c rearrangement) pipeline(sources string) string {
	var list []string
	for name := range strings.SplitSeq(sources, ", ") {
		list = append(list, "{format: json, "+sourceTexts[name]+"}")
	}
	aggregates := "aggregates: {used: increase(n), held: time_weighted_mean(n)}"
	if strings.HasPrefix(sources, "plain") { // these sources differ only in their topics
		aggregates = "aggregates: {}"
	}
	return fmt.Sprintf("  %s: {sources: [%s], group_by: meter, window: 1d, rollups: [1mo], operations: [increase], %s, sink: {topic: '%[1]s%[4]s', config: {retention.ms: -1}}}\n",
		c.name, strings.Join(list, ", "), aggregates, c.sink)
}

func (s *stage) rearrangedSpecs(cases []rearrangement) (base, next string) {
	base, next = "pipelines:\n", "pipelines:\n"
	for _, c := range cases {
		base += c.pipeline(c.from)
		next += c.pipeline(c.to)
	}
	return s.spec(base), s.spec(next)
}

func TestRearrangedSourcesContinueTheMonth(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	base, next := s.rearrangedSpecs(rearrangements)
	s.beginApril(base)
	s.removeFirstReadings()

	withBase, alone := s.planned("-f", next, "--base", base), s.planned("-f", next)
	for _, c := range rearrangements {
		if got := withBase[c.name]; got.codes != c.codes {
			t.Errorf("%s: plan --base finds %q, want %q\n%s", c.name, got.codes, c.codes, got.text)
		}
		if got := alone[c.name]; c.codes == "" && got.codes != "" {
			t.Errorf("%s: plan finds %q\n%s", c.name, got.codes, got.text)
		}
	}
	m := meters{stage: s}
	m.says(withBase["swapped"].text, april+" continues")
	before, after := s.rearrangedSpecs(slices.DeleteFunc(slices.Clone(rearrangements), func(c rearrangement) bool { return c.codes != "" }))
	offline := s.must("plan", "-f", after, "--base", before, "--offline", "--strict").stdout
	m.says(offline, "[a; b] -> [b; a]", "the open 1mo windows continue")
	if strings.Contains(offline, "where") {
		t.Errorf("plan compares sources by their position:\n%s", offline)
	}
	m.says(s.finishApril(next, rearrangements), `differs_in="[the order of sources]"`)
}

// Each file in testdata/released/sources has the offsets and the state topics that a release has left of the cases on
// 15 April.
func TestUpgradeAndRearrangeSourcesAtOnce(t *testing.T) {
	t.Parallel()
	var states, groups []string
	for _, c := range rearrangements {
		states = append(states, "aggrun-state.group."+c.name)
		groups = append(groups, "group."+c.name)
	}
	begin := func(t *testing.T) *stage {
		s := aprilStage(t)
		for _, topic := range states {
			s.CreateTopic(t, topic, 1)
		}
		return s
	}
	if *recordAs != "" {
		s := begin(t)
		base, _ := s.rearrangedSpecs(rearrangements)
		s.beginApril(base)
		s.save(filepath.Join("testdata/released/sources", *recordAs+".jsonl"), states, groups)
	}
	files, err := filepath.Glob("testdata/released/sources/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := begin(t)
			base, next := s.rearrangedSpecs(rearrangements)
			s.writeReadings(0, 30)
			s.load(file)
			s.removeFirstReadings()

			// Release 0.4.0 has stored only a hash of what an argument means in all sources. It cannot be checked without
			// the source that is removed, so that pipeline has to run once with its old spec.
			if filepath.Base(file) == "0.4.0.jsonl" {
				s.must("run", "-f", base, "--until-end", "--only", "removed")
			}
			s.finishApril(next, rearrangements)
		})
	}
}

func TestTopicThatMovesToOtherSettingsIsAChange(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	base, next := s.rearrangedSpecs([]rearrangement{{name: "exchanged", from: "a, b", to: "b like a, a like b"}})
	s.beginApril(base)
	s.removeFirstReadings()
	m := meters{stage: s}
	m.says(s.planned("-f", next, "--base", base)["exchanged"].codes, "takeover-refused", "values-changed")
	m.says(s.run("run", "-f", next, "--until-end", "--keep-open-windows").stderr, "differs in where", "Skipping loses ", april)
	m.says(s.must("run", "-f", next, "--until-end", "--accept-offsets").stderr, "start over with")
}

// Both versions have the same fingerprint and the same mark of the carry, since these do not cover topics.
func TestTopicThatMovesBetweenListsIsAChange(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	const spec = "pipelines: {p: {sources: [{topics: [%s], format: json}, {topics: [%s], format: json, where: id != 3}], group_by: meter, " +
		"window: 1d, rollups: [1mo], aggregates: {used: increase(x)}, sink: {topic: p, config: {retention.ms: -1}}}}"
	base, next := s.spec(fmt.Sprintf(spec, "a, c1", "b")), s.spec(fmt.Sprintf(spec, "c1", "a, b"))
	s.beginApril(base)
	s.removeFirstReadings()
	m := meters{stage: s}
	m.says(s.run("plan", "-f", next, "--base", base, "--offline").stdout, "the start is refused")
	m.says(s.run("run", "-f", next, "--until-end").stderr, "The pipeline has stopped: ", "topic a, partition 0")
	m.says(s.must("run", "-f", next, "--until-end", "--accept-offsets").stderr, april+" is skipped", "start over with the 1d window")
}

// The carry does not say which topic of a source had which field. If both new sources took all fields, each would be
// written twice, and the pipeline would stop.
func TestSeriesStartOverIfASourceIsSplit(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	c := rearrangement{name: "split"}
	short := strings.NewReplacer("window: 1d, rollups: [1mo]", "window: 5m, max_gap: 2d", ", unique: {by: id, within: 40h}", "")
	s.beginApril(s.spec("pipelines:\n" + short.Replace(c.pipeline("plain a and b"))))
	s.writeReadings(30, 34)
	next := s.spec("pipelines:\n" + short.Replace(c.pipeline("plain a, plain b")))
	meters{stage: s}.says(s.must("run", "-f", next, "--until-end").stderr, "start over with")
}

func TestReorderedKeysAreRefusedWithTheReason(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	const spec = `pipelines:
  groups: {source: {topics: a, format: json}, group_by: [%[1]s], window: 1mo, aggregates: {used: increase(n)}, sink: {topic: groups, config: {retention.ms: -1}}}
  series: {source: {topics: a, format: json}, series: [%[1]s], window: 1mo, aggregates: {used: increase(n)}, sink: {topic: series, config: {retention.ms: -1}}}
  without: {source: {topics: a, format: json}, group_by: [$topic, meter, $partition], without: [%[1]s], window: 1mo, aggregates: {used: increase(n)}, sink: {topic: without, config: {retention.ms: -1}}}
`
	s.beginApril(s.spec(fmt.Sprintf(spec, "meter, $partition")))
	s.removeFirstReadings()
	planned, m := s.planned("-f", s.spec(fmt.Sprintf(spec, "$partition, meter"))), meters{stage: s}
	m.says(planned["groups"].text, "The order of group_by has changed from [meter, $partition] to [$partition, meter], which changes the keys of results")
	m.says(planned["series"].text, "The order of series has changed from [meter, $partition] to [$partition, meter]")
	if got := planned["without"]; got.codes != "" {
		t.Errorf("the order of without does not matter, but plan finds %s\n%s", got.codes, got.text)
	}
}

func (s *stage) beginApril(path string) {
	s.t.Helper()
	s.writeReadings(0, 30)
	s.must("run", "-f", path, "--until-end")
}

func (s *stage) removeFirstReadings() {
	s.t.Helper()
	var first kadm.Offsets
	first.AddOffset("a", 0, 28, -1)
	first.AddOffset("b", 0, 28, -1)
	if _, err := s.admin.DeleteRecords(s.context(), first); err != nil {
		s.t.Fatal(err)
	}
}

// finishApril runs a spec twice, so that the second run reads what the first one has stored, and checks the results.
// It returns the log of the first run.
func (s *stage) finishApril(path string, cases []rearrangement) string {
	s.t.Helper()
	s.produce(readingOf("a", 27, 30), readingOf("b", 27, 30)) // repeats of removed records, which only the snapshots remember
	s.writeReadings(30, 40)
	first := s.run("run", "-f", path, "--until-end")
	s.writeReadings(40, 60)
	second := s.run("run", "-f", path, "--until-end", "--close-open")
	for _, c := range cases {
		for meter := range strings.FieldsSeq(c.meters) {
			s.checkApril(c, meter)
		}
	}
	if s.t.Failed() {
		s.t.Logf("the first run:\n%s\nthe second run:\n%s", first.stderr, second.stderr)
	}
	return first.stderr
}

// checkApril compares the month, and the days from the change on, with what the meter has counted.
func (s *stage) checkApril(c rearrangement, meter string) {
	s.t.Helper()
	sink, of := c.name, meterTopics[meter]
	if c.sink != "" {
		sink += "-" + meter
	}
	check := func(result map[string]any, want map[string]float64) {
		if strings.HasPrefix(c.from, "plain") {
			delete(want, "used")
			delete(want, "held")
		}
		for name, value := range want {
			if result[name] != value {
				s.t.Errorf("%s: %s is %v, want %v, in %v", sink, name, result[name], value, result)
			}
		}
	}
	days, months := s.resultsOfMeter(sink, meter), s.resultsOfMeter(sink+"-1mo", meter)
	if len(days) < 16 || len(months) != 1 {
		s.t.Errorf("%s: meter %s has %d days and %d months", sink, meter, len(days), len(months))
		return
	}
	check(months[0], map[string]float64{"count": 60, "used": 59 * of.step, "increase_" + of.own: 118 * of.step})
	for i, result := range days[len(days)-16:] {
		// The readings 2d-1, 2d and 2d+1 hold for 6, 12 and 6 hours of day d.
		check(result, map[string]float64{"count": 2, "used": 2 * of.step, "increase_" + of.own: 4 * of.step, "held": float64(2*(14+i)) * of.step})
	}
}

func (s *stage) resultsOfMeter(sink, meter string) (all []map[string]any) {
	s.t.Helper()
	records := s.records(sink)
	slices.SortFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	for _, r := range records {
		var values map[string]any
		if err := json.Unmarshal(r.Value, &values); err != nil {
			s.t.Fatal(err)
		}
		if values["meter"] == meter {
			all = append(all, values)
		}
	}
	return all
}

// writeReadings writes the readings [from, to) of April 2024 to each topic.
func (s *stage) writeReadings(from, to int) {
	var records []*kgo.Record
	for topic := range meterTopics {
		for n := from; n < to; n++ {
			records = append(records, readingOf(topic, n, n))
		}
	}
	s.produce(records...)
}

// readingOf returns the n-th reading of a topic, with the time of the reading sentWith.
func readingOf(topic string, n, sentWith int) *kgo.Record {
	of, at := meterTopics[topic], time.Date(2024, 4, 1, 6+12*sentWith, 0, 0, 0, time.UTC)
	count := of.step * float64(n)
	value := fmt.Appendf(nil, `{"meter": %q, "id": %d, "at": %d, %q: %v, %q: %v}`, topic, n, at.UnixMilli(), of.pooled, count, of.own, 2*count)
	return &kgo.Record{Topic: topic, Timestamp: at, Value: value}
}
