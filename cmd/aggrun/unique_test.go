package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// uniqueSpec sums v, of a topic whose records n identifies.
func (s *stage) uniqueSpec(topic, within, more string) string {
	return s.spec(fmt.Sprintf("pipelines: {p: {source: {topics: %s, format: json, unique: {by: n, within: %s}}, aggregates: {total: sum(v)}, "+
		"sink: {topic: out, partitions: 1, config: {retention.ms: -1}}, %s}}", topic, within, more))
}

// numbered returns a record from topic a, at a second after backfillEpoch.
func numbered(n, second int) *kgo.Record {
	return &kgo.Record{Topic: "a", Key: []byte("k"), Timestamp: backfillEpoch.Add(time.Duration(second) * time.Second), Value: fmt.Appendf(nil, `{"v": 1, "n": %d}`, n)}
}

func (s *stage) deleteBefore(offset int64) {
	var first kadm.Offsets
	first.AddOffset("a", 0, offset, -1)
	if _, err := s.admin.DeleteRecords(s.context(), first); err != nil {
		s.t.Fatal(err)
	}
}

func (s *stage) wantValues(sink, want string) {
	s.t.Helper()
	if got := s.valuesIn(sink); got != want {
		s.t.Errorf("%s has %q, want %q", sink, got, want)
	}
}

// Records of the range repeat one before it, and one after it. Another only has the number of one long before.
func TestBackfillFindsDuplicates(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	for n := range 100 {
		s.produce(numbered(100+n, n))
	}
	s.produce(numbered(1, 3000), numbered(2, 3590))
	for n := range 100 {
		s.produce(numbered(200+n, 3595))
	}
	s.produce(numbered(1, 3605), numbered(2, 3610), numbered(3, 3620), numbered(4, 3665), numbered(4, 3655))
	s.must(backfillArgs(s.uniqueSpec("a", "1m", "window: 1m"), 3600, 3660, "--only-missing")...)
	s.wantValues("out", "count:2 total:2")
}

// The retry of a record that is nine hours behind comes after a restart.
func TestRetriedStragglerCountsOnce(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	path := s.uniqueSpec("a", "1h", "window: {size: 1m, grace: 10h}")
	var all []*kgo.Record
	for n := range 200 {
		all = append(all, numbered(100+n, 36000))
	}
	s.produce(append(all, numbered(1, 3600))...)
	s.must("run", "-f", path, "--until-end")
	s.produce(numbered(1, 3600))
	s.must("run", "-f", path, "--until-end", "--close-open")
	s.wantValues("out", "count:1 total:1; count:200 total:200")
	s.must(backfillArgs(path, 3600, 3660, "--sink", "again")...)
	s.wantValues("again", "count:1 total:1")
}

// One record a second. Record 0 arrives eight minutes late, and is retried five minutes after that, across a restart.
func TestLateRecordIsRememberedFromItsArrival(t *testing.T) {
	t.Parallel()
	for _, window := range []string{"{size: 1m, grace: 1h}", "1d"} { // The first is replayed, and the second has a snapshot.
		s := aprilStage(t)
		path := s.uniqueSpec("a", "10m", "window: "+window)
		var all []*kgo.Record
		for n := 1; n <= 780; n++ {
			all = append(all, numbered(n, 3600+n))
		}
		s.produce(slices.Insert(all, 480, numbered(0, 3600))...)
		s.must("run", "-f", path, "--until-end")
		s.produce(numbered(0, 3600))
		log := s.must("run", "-f", path, "--until-end", "--close-open").stderr
		isDropped := regexp.MustCompile(`duplicates\n +p +0 .* 1\n`).MatchString(log) // None is aggregated, and one is a duplicate.
		if !isDropped || strings.Contains(log, "duplicates-unchecked") {
			t.Errorf("with the window %s, the retry is not dropped:\n%s", window, log)
		}
	}
}

// Every third record is almost ten minutes late. The others fit into max_samples, but not together with these.
func TestLateRecordsNeverStopDeduplication(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	var all []*kgo.Record
	for n := range 3000 {
		at := 3600 + n
		if n%3 == 0 {
			at -= 590
		}
		all = append(all, numbered(n, at))
	}
	path := s.uniqueSpec("a", "10m", "window: 1d, max_samples: 1600")
	s.produce(all...)
	s.must("run", "-f", path, "--until-end")
	s.produce(all[2700])
	meters{stage: s}.says(s.must("run", "-f", path, "--until-end", "--close-open").stderr, "code=duplicates-unchecked")
}

func TestSnapshotRemembersWhatRetentionHasRemoved(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	path := s.uniqueSpec("a", "10m", "window: 1mo")
	s.produce(numbered(1, 10), numbered(2, 20))
	s.must("run", "-f", path, "--until-end")
	s.deleteBefore(2)
	s.produce(numbered(2, 30), numbered(3, 40))
	if log := s.must("run", "-f", path, "--until-end", "--close-open").stderr; strings.Contains(log, "(unique) still needs") {
		t.Errorf("a warning:\n%s", log)
	}
	s.wantValues("out", "count:3 total:3")
}

func TestGoesOnWithoutRememberedRows(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	m, path := meters{stage: s}, s.uniqueSpec("a", "10m", "window: {size: 1m, grace: 1s}")
	const gone = "has removed records of a that deduplication (unique) still needs"
	const old = 20 // So many records cannot be stragglers, so they show how old the removed ones were.
	for n := range old {
		s.produce(numbered(100+n, 5+n))
	}
	s.produce(numbered(2, 3600), numbered(3, 3650), numbered(4, 3670))
	s.must("run", "-f", path, "--until-end")
	s.deleteBefore(1) // no record of an open window can repeat it
	if text := s.planned("-f", path)["p"].text; strings.Contains(text, gone) {
		t.Errorf("plan says:\n%s", text)
	}
	s.deleteBefore(old - 1) // A single old record may be a straggler that has followed recent ones.
	m.says(s.planned("-f", path)["p"].text, gone)
	s.deleteBefore(old + 2)
	m.says(s.planned("-f", path)["p"].text, gone)
	m.says(s.must("run", "-f", path, "--until-end").stderr, gone)
}

func TestUniqueNamesItsLimits(t *testing.T) {
	t.Parallel()
	s := aprilStage(t)
	m := meters{stage: s}
	var all []*kgo.Record
	for n := range 200 {
		all = append(all, numbered(n, 60*n))
	}
	s.produce(append(all, numbered(0, 0))...)
	m.says(s.planned("-f", s.uniqueSpec("a", "1d", "window: 1d"))["p"].text, "Deduplication will keep about", "201")
	m.says(s.planned("-f", s.uniqueSpec("a", "2d", "window: 1d"))["p"].text, "less than a minute + unique.within")
	small := s.uniqueSpec("a", "1d", "window: 1d, max_samples: 100")
	s.checkPlan("p", "unique-too-large would-stop!", "-f", small)
	m.says(s.run("run", "-f", small, "--until-end").stderr, "max_samples (100 values of 8 bytes). Raise max_samples or shorten unique.within")
	s.produce(numbered(1, 60)) // The paused shard has committed the first straggler.
	m.says(s.must("run", "-f", s.uniqueSpec("a", "10m", "window: 1d"), "--until-end").stderr, "code=duplicates-unchecked", "rows=1 ", "raise unique.within to 3h")
}

func TestPlanWarnsOfRepeatsElsewhere(t *testing.T) {
	s := newStage(t)
	m := meters{stage: s}
	for name, c := range map[string]struct{ key, second, says string }{
		"keyless": {"", `{"n": 2, "v": 1}`, "have no keys"},
		"spread":  {"k", `{"n": 1, "v": 1}`, "the same id in two partitions"},
		"sound":   {"k", `{"n": 2, "v": 1}`, "Deduplication will keep about"},
	} {
		topic, key := s.CreateTopic(t, name, 2), []byte(c.key)
		if c.key == "" {
			key = nil
		}
		s.produce(&kgo.Record{Topic: topic, Key: key, Value: []byte(`{"n": 1, "v": 1}`)}, &kgo.Record{Topic: topic, Partition: 1, Key: key, Value: []byte(c.second)})
		v := s.planned("-f", s.uniqueSpec(topic, "10m", "window: 1m"))["p"]
		if m.says(v.text, c.says); (v.codes == "") != (name == "sound") {
			t.Errorf("%s: plan finds %q", name, v.codes)
		}
	}
}
