package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// meters is a topic with a record for each minute of a day that is over.
type meters struct {
	*stage
	day time.Time
}

func newMeters(t *testing.T) meters { return metersOn(newStage(t), 1) }

func metersOn(s *stage, partitions int) meters {
	m := meters{s, time.Now().UTC().Truncate(24 * time.Hour).Add(-48 * time.Hour)}
	m.must("init-example", "--name", m.Prefix+"m", "--topics", "1", "--partitions", fmt.Sprint(partitions), "--format", "json")
	return m
}

// write adds the minutes [from, to). Each ten minutes have an id of their own, and the counter grows by 2 a minute.
func (m meters) write(from, to int) { m.writeTo(0, from, to) }

// keyOf has a key that the partitioner crc32 puts into each of two partitions.
var keyOf = map[int32][]byte{0: []byte("d"), 1: []byte("a")}

func (m meters) writeTo(partition int32, from, to int) {
	var records []*kgo.Record
	for i := from; i < to; i++ {
		value := fmt.Sprintf(`{"id": %d, "counter": %d}`, i/10, 2*i)
		records = append(records, &kgo.Record{Topic: m.Prefix + "m-000", Partition: partition, Timestamp: m.day.Add(time.Duration(i) * time.Minute), Key: keyOf[partition], Value: []byte(value)})
	}
	m.produce(records...)
}

func (m meters) pipeline(name, settings string) string {
	return m.spec("pipelines:\n  MY-" + name + ": {source: {topics: MY-m-000, format: json}, aggregates: {grown: increase(counter)}, " + settings + "}\n")
}

// check compares the results in a sink, each as "minute of its start: count, increase".
func (m meters) check(sink string, want ...string) {
	m.t.Helper()
	var got []string
	for _, r := range m.records(m.Prefix + sink) {
		var v map[string]float64
		if err := json.Unmarshal(r.Value, &v); err != nil {
			m.t.Fatal(err)
		}
		got = append(got, fmt.Sprintf("%03.0f: %v, %v", (v["time"]-v["window_size"]/2-float64(m.day.Unix()))/60, v["count"], v["grown"]))
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		m.t.Errorf("%s has %q, want %q", sink, got, want)
	}
}

func (m meters) says(text string, want ...string) {
	m.t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			m.t.Errorf("no %q in\n%s", part, text)
		}
	}
}

func TestRollupsAreAdded(t *testing.T) {
	m := newMeters(t)
	m.write(0, 100)
	m.must("run", "--until-end", "-f", m.pipeline("p", "window: 30m, sink: MY-out"))

	// The open hour has 40 records, and the open day 100.
	path := m.pipeline("p", "window: 30m, sink: MY-out, rollups: [1h, 1d], max_replay: 90")
	m.says(m.must("plan", "-f", path).stdout, "the other window sizes are not affected",
		"rollup 1h  new; begins with the window that starts at "+m.day.Add(time.Hour).Format(time.RFC3339),
		"rollup 1d  new; begins with the window that starts at "+m.day.Add(24*time.Hour).Format(time.RFC3339))
	m.write(100, 130)
	m.must("run", "--until-end", "-f", path)
	m.write(130, 185)
	m.must("run", "--until-end", "-f", path)
	m.check("out", "000: 30, 58", "030: 30, 60", "060: 30, 60", "090: 30, 60", "120: 30, 60", "150: 30, 60")
	m.check("out-1h", "060: 60, 118", "120: 60, 120")
	m.check("out-1d")

	o := m.must("backfill", "-f", path, "--only-missing", "--from", "earliest", "--to", m.day.Add(time.Hour).Format(time.RFC3339))
	m.says(o.stdout, "rollup 1h: ", "1 result written")
	m.check("out-1h", "000: 60, 118", "060: 60, 118", "120: 60, 120")
	m.says(m.run("plan", "-f", m.pipeline("p", "window: 30m, sink: MY-out, rollups: 1h")).stdout, "rollup-removed", "windows of 1d")
}

func TestRollupReplacesPipeline(t *testing.T) {
	m := newMeters(t)
	m.write(0, 70)
	m.must("run", "--until-end", "-f", m.pipeline("hourly", "window: 1h, sink: MY-out-1h"))
	m.write(70, 200)
	m.must("run", "--until-end", "-f", m.pipeline("p", "window: 30m, sink: MY-out"))
	m.must("run", "--until-end", "-f", m.pipeline("p", "window: 30m, sink: MY-out, rollups: 1h"))
	m.check("out-1h", "000: 60, 118", "060: 60, 118", "120: 60, 120")
}

// Under shard: partition, each partition continues after its own last result in the sink that all of them share.
func TestRollupIsAddedToShardsThatShareItsSink(t *testing.T) {
	for _, groups := range []string{"group_by: $partition", "group_by: $key, partitioner: crc32"} {
		t.Run(groups, func(t *testing.T) {
			m := metersOn(newStage(t), 2)
			first := groups + ", shard: partition, window: {size: 1m, grace: 1s}, sink: {topic: MY-out, partitions: 1}"
			run := func(settings string) outcome { return m.must("run", "--until-end", "-f", m.pipeline("p", settings)) }
			m.writeTo(0, 0, 100)
			m.writeTo(1, 0, 10)
			run(first + ", rollups: 2m")
			m.writeTo(1, 10, 80)
			run(first + ", rollups: 2m")
			run(first)
			m.writeTo(0, 100, 120)
			m.writeTo(1, 80, 120)
			if log := run(first + ", rollups: 2m").stderr; strings.Contains(log, "skip windows") {
				t.Errorf("the log speaks of skipped windows:\n%s", log)
			}
			if n := m.eachOnce("out-2m"); n != 2*59 {
				t.Errorf("%d results, want 59 of each partition", n)
			}
		})
	}
}

// A reset of the offsets takes both partitions back to their first record. Only the windows that a partition has
// written itself may be left out.
func TestMovedOffsetsOfShardsThatShareTheirSink(t *testing.T) {
	m := metersOn(newStage(t), 2)
	path := m.pipeline("p", "group_by: $partition, shard: partition, window: {size: 2m, grace: 1s}, sink: MY-out")
	m.writeTo(0, 0, 100)
	m.writeTo(1, 0, 80)
	m.must("run", "--until-end", "-f", path, "--group", m.Prefix+"group")
	var offsets kadm.Offsets
	offsets.AddOffset(m.Prefix+"m-000", 0, 0, -1)
	offsets.AddOffset(m.Prefix+"m-000", 1, 0, -1)
	if err := m.admin.CommitAllOffsets(m.context(), m.group(), offsets); err != nil {
		t.Fatal(err)
	}
	m.writeTo(0, 100, 120)
	m.writeTo(1, 80, 120)
	m.must("run", "--until-end", "-f", path, "--group", m.Prefix+"group", "--accept-offsets")
	if n := m.eachOnce("out"); n != 2*59 {
		t.Errorf("%d results, want 59 of each partition", n)
	}
}

// After a failover, the pipeline reads a mirror with another name, from offsets that another program has set. The
// results in the sink name the partitions of the first topic, but they are of the same records.
func TestShardsOfARenamedTopicWriteNoWindowTwice(t *testing.T) {
	m := metersOn(newStage(t), 2)
	const settings = "group_by: $partition, shard: partition, window: {size: 2m, grace: 1s}, sink: MY-out"
	m.writeTo(0, 0, 100)
	m.writeTo(1, 0, 100)
	m.must("run", "--until-end", "-f", m.pipeline("p", settings))

	m.writeTo(0, 100, 120)
	m.writeTo(1, 100, 120)
	m.must("init-example", "--name", m.Prefix+"mirror", "--topics", "1", "--partitions", "2", "--format", "json")
	mirror := m.Prefix + "mirror-000"
	var copies []*kgo.Record
	for _, r := range m.records(m.Prefix + "m-000") {
		copies = append(copies, &kgo.Record{Topic: mirror, Partition: r.Partition, Timestamp: r.Timestamp, Key: r.Key, Value: r.Value})
	}
	m.produce(copies...)
	var offsets kadm.Offsets
	offsets.AddOffset(mirror, 0, 0, -1)
	offsets.AddOffset(mirror, 1, 0, -1)
	if err := m.admin.CommitAllOffsets(m.context(), m.group(), offsets); err != nil {
		t.Fatal(err)
	}
	path := m.spec("pipelines:\n  MY-p: {source: {topics: MY-mirror-000, format: json}, aggregates: {grown: increase(counter)}, " + settings + "}\n")
	m.must("run", "--until-end", "-f", path, "--group", m.Prefix+"group", "--accept-offsets")
	if n := m.eachOnce("out"); n != 2*59 {
		t.Errorf("%d results, want 59 of each partition", n)
	}
}

// A partition that is new when a rollup is added has written nothing, whatever the others have.
func TestNewPartitionBesideARollupThatReturns(t *testing.T) {
	m := metersOn(newStage(t), 1)
	const first = "group_by: $partition, shard: partition, window: {size: 1m, grace: 1s}, sink: MY-out"
	run := func(settings string) { m.must("run", "--until-end", "-f", m.pipeline("p", settings)) }
	m.writeTo(0, 0, 100)
	run(first + ", rollups: 2m")
	run(first)
	if _, err := m.admin.UpdatePartitions(m.context(), 2, m.Prefix+"m-000"); err != nil {
		t.Fatal(err)
	}
	m.client.PurgeTopicsFromProducing(m.Prefix + "m-000") // so that it learns of the partition
	m.writeTo(1, 0, 100)
	run(first + ", rollups: 2m")
	if n := m.eachOnce("out-2m"); n != 2*49 {
		t.Errorf("%d results, want 49 of each partition", n)
	}
}

// Results of earlier releases do not say which partition wrote them. So no partition may begin before the latest
// of them, and the log names the windows that this can cost.
func TestRollupIsAddedAfterResultsWithoutTheirShard(t *testing.T) {
	m := metersOn(newStage(t), 2)
	const first = "group_by: $partition, shard: partition, window: {size: 1m, grace: 1s}, sink: {topic: MY-out, partitions: 1}"
	m.writeTo(0, 0, 100)
	m.writeTo(1, 0, 80)
	m.must("run", "--until-end", "-f", m.pipeline("p", first+", rollups: 2m"))
	results := m.records(m.Prefix + "out-2m")
	for i, r := range results {
		headers := slices.DeleteFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "aggrun-shard" })
		results[i] = &kgo.Record{Topic: r.Topic, Key: r.Key, Value: r.Value, Timestamp: r.Timestamp, Headers: headers}
	}
	m.produce(results...)
	m.must("run", "--until-end", "-f", m.pipeline("p", first))
	m.writeTo(0, 100, 120)
	m.writeTo(1, 80, 120)
	log := m.must("run", "--until-end", "-f", m.pipeline("p", first+", rollups: 2m")).stderr
	m.says(log, "that were further behind skip windows", m.day.Add(98*time.Minute).Format("2006-01-02T15:04:05"))
	if n := len(m.records(m.Prefix+"out-2m")) - 2*len(results); n != 2*10 {
		t.Errorf("%d new results, want the 10 of each partition that follow minute 98", n)
	}
}

// afterShards has a stopped pipeline with shard: partition, whose last results are 10 windows before its latest.
func afterShards(t *testing.T) meters {
	m := metersOn(newStage(t), 2)
	old := m.pipeline("old", "group_by: $partition, shard: partition, window: {size: 2m, grace: 1s}, sink: {topic: MY-out-2m, partitions: 1}")
	m.writeTo(0, 0, 100)
	m.writeTo(1, 0, 10)
	m.must("run", "--until-end", "-f", old)
	m.writeTo(1, 10, 80)
	m.must("run", "--until-end", "-f", old)
	return m
}

func TestResumeFromSinkThatShardsShare(t *testing.T) {
	m := afterShards(t)
	m.writeTo(0, 100, 120)
	m.writeTo(1, 80, 120)
	o := m.must("run", "--until-end", "--resume-from-sink", "-f", m.pipeline("p", "group_by: $partition, window: {size: 2m, grace: 1s}, sink: MY-out-2m"))
	m.says(o.stderr, "that were further behind skip windows")
	if n := m.eachOnce("out-2m"); n != 59+49 {
		t.Errorf("%d results, want 59 of one partition, and 49 of the one that was behind", n)
	}
}

func TestRollupReplacesPipelineWhoseShardsShareItsSink(t *testing.T) {
	m := afterShards(t)
	m.must("run", "--until-end", "-f", m.pipeline("p", "group_by: $partition, window: {size: 1m, grace: 1s}, sink: MY-out"))
	m.writeTo(0, 100, 120)
	m.writeTo(1, 80, 120)
	o := m.must("run", "--until-end", "-f", m.pipeline("p", "group_by: $partition, window: {size: 1m, grace: 1s}, sink: MY-out, rollups: 2m"))
	m.says(o.stderr, "that were further behind skip windows")
	if n := m.eachOnce("out-2m"); n != 59+49 {
		t.Errorf("%d results, want 59 of one partition, and 49 of the one that was 10 windows behind", n)
	}
}

// eachOnce checks that a sink has no window of a group twice, and returns the number of its results.
func (m meters) eachOnce(sink string) int {
	m.t.Helper()
	seen := map[string]bool{}
	for _, r := range m.records(m.Prefix + sink) {
		window, _, _ := strings.Cut(string(r.Value), ",")
		if seen[window+string(r.Key)] {
			m.t.Errorf("twice: %s", r.Value)
		}
		seen[window+string(r.Key)] = true
	}
	return len(seen)
}

func TestRollupRefusesAlone(t *testing.T) {
	m := newMeters(t)
	m.write(0, 30)
	o := m.must("run", "--until-end", "-f", m.pipeline("p", "window: 10m, sink: MY-out, rollups: [1h, 2h], group_by: id, max_groups: 2"))
	m.says(o.stderr, "In the 1h rollup, ", "exceeded a limit on groups")
	letters := m.records(m.Prefix + "p-dead-letter")
	if len(letters) != 10 {
		t.Fatalf("%d dead letters, want one for each record of the third group", len(letters))
	}
	m.says(fmt.Sprintf("%s", letters[0].Headers), "(only in windows of 1h, 2h)")
}

func TestRollupNeedsRetention(t *testing.T) {
	m := newMeters(t)
	m.configure(m.Prefix+"m-000", "retention.ms", "60000")
	o := m.run("run", "--until-end", "-f", m.pipeline("p", "window: 1s, rollups: 5m, sink: MY-out"))
	m.says(o.stderr, "rollup 5m: its retention.ms is 60000")
}

func TestPlanNamesCalendarWindows(t *testing.T) {
	m := newMeters(t)
	m.day = time.Date(2024, 3, 31, 12, 0, 0, 0, time.UTC) // in Berlin, that day has 23 hours and its month 743
	m.write(0, 2)
	for i, c := range [][3]string{
		{"{size: 1mo, timezone: Europe/Berlin}", "{size: 1d, timezone: Europe/Berlin}", "1mo in Europe/Berlin -> 1d in Europe/Berlin"},
		{"{size: 1d, timezone: Europe/Berlin}", "{size: 1w, timezone: Europe/Berlin}", "1d in Europe/Berlin -> 1w in Europe/Berlin"},
		{"1w", "{size: 1w, timezone: Europe/Berlin}", "1w -> 1w in Europe/Berlin"},
		{"{size: 1mo, timezone: Europe/Berlin}", "1mo", "will hold its existing windows and windows of 1mo"},
	} {
		name := fmt.Sprint("p", i)
		settings := "sink: {topic: MY-" + name + ", config: {retention.ms: -1}}, window: "
		m.must("run", "--until-end", "--close-open", "-f", m.pipeline(name, settings+c[0]))
		m.says(m.run("plan", "-f", m.pipeline(name, settings+c[1])).stdout, c[2])
	}
}

func TestRollupBeginsItsSeriesAnew(t *testing.T) {
	m := newMeters(t)
	m.write(0, 70)
	m.must("run", "--until-end", "-f", m.pipeline("p", "window: 30m, sink: MY-out, rollups: 1h"))
	o := m.must("run", "--until-end", "-f", m.pipeline("p", "window: 30m, sink: MY-out, rollups: 1h, series: id"))
	m.says(o.stderr, "start over with the 30m window from ", "start over with the 1h window from ")
}
