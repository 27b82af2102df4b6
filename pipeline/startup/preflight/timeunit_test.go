package preflight_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

// A wrong unit of time is a mistake of the spec. No record is lost for it.
func TestWrongUnitIsFoundAtTheStart(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, `{"ts":1700000000000,"x":1}`, "nonsense", `{"ts":1700000000020,"x":1}`)
	for given, want := range map[string]string{"ts": "1700000000020 s would be the year 55840", "{field: ts, unit: ns}": "the event time is 1970-01-01"} {
		_, err := program.RunPlain(w, fmt.Sprintf(world.PlainSums, ", time: "+given), true)
		cure := "`unit: ms` in source.time"
		if given == "ts" {
			cure = "`time: {field: ts, unit: ms}` in the source"
		}
		for _, want := range []string{"pipelines.p.source.time: in topic mount, field ts: " + want, "If so, write " + cure} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
	}
	if sum, err := program.RunPlain(w, fmt.Sprintf(world.PlainSums, ", time: {field: ts, unit: ms}"), true); err != nil || sum.Aggregated != 2 {
		t.Errorf("%+v, %v; want 2 aggregated", sum, err)
	}
}

// A topic with another unit does not hold up the others of its sink, if only a glob matches it.
func TestWrongUnitOfOneTopic(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"m-a": 1, "m-b": 1})
	w.PutTexts("m-a", 0, world.Epoch, `{"ts":1700000000,"x":1}`)
	w.PutTexts("m-b", 0, world.Epoch, `{"ts":1700000000000,"x":1}`)
	sum, err := program.RunPlain(w, "pipelines: {p: {source: {topics: 'm-*', format: json, time: ts}, window: 1s, operations: sum, sink: all}}", true)
	if err == nil || !strings.Contains(err.Error(), "topic m-b, field ts") || sum.Aggregated != 1 || sum.Bad != 0 {
		t.Errorf("%+v, %v", sum, err)
	}
}

// The unit is checked before the number of a topic's partitions is noted, which a partitioner needs.
func TestUnitWithAPartitioner(t *testing.T) {
	for _, name := range []string{"murmur2", "crc32"} {
		w := world.New(t, 1, map[string]int32{"mount": 1})
		w.PutRaw([]byte("k"), []byte(`{"ts":1700000000,"x":1}`))
		sum, err := program.RunPlain(w, "pipelines: {p: {source: {topics: mount, format: json, time: ts}, window: 1s, operations: sum, "+
			"group_by: $key, shard: partition, partitioner: "+name+"}}", true)
		if err != nil || sum.Aggregated != 1 {
			t.Errorf("%s: %+v, %v; want 1 aggregated", name, sum, err)
		}
	}
}

// Days of a spreadsheet are refused at the start, with advice that works. A count from 0 is only warned of.
func TestOtherEpochs(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, `{"ts":45244.5,"x":1}`)
	const advice = "derive: {event_time: 'round((ts - 25569) * 86400)'} and time: event_time"
	if _, err := program.RunPlain(w, fmt.Sprintf(world.PlainSums, ", time: ts"), true); err == nil || !strings.HasSuffix(strings.ReplaceAll(err.Error(), "`", ""), advice+" in the source") {
		t.Errorf("got %v, want %s", err, advice)
	}
	_, err := program.RunPlain(w, fmt.Sprintf(world.PlainSums, ", "+strings.Replace(advice, " and", ",", 1)), true)
	if got := strings.Join(w.Texts("mount-aggregated"), ""); err != nil || !strings.Contains(got, `"time":1699963200.5`) {
		t.Errorf("%s, %v; want noon of 2023-11-14", got, err)
	}

	w = world.New(t, 1, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, append([]string{`{"ts":0,"x":1}`}, slices.Repeat([]string{`{"ts":45244,"x":1}`}, 20)...)...)
	log, err := program.RunLogged(w, fmt.Sprintf(world.PlainSums, ", time: ts"))
	if err != nil || strings.Count(log, "which is decades in the past") != 1 || strings.Contains(log, "code=bad-records") {
		t.Errorf("%v\n%s", err, log)
	}
}

func TestUnitsOfRecentRecords(t *testing.T) {
	play(t, "timeunit", func(s *scene) {
		timed := func(at int64) string { return fmt.Sprintf(`{"x":1,"at":%d}`, at) }
		written := sceneTime.Add(-time.Minute).Unix()
		inSeconds := func(topic string) string { return reading(topic, "time: {field: at, unit: s}") }
		f := s.with(byBackfill).check
		s.topic("millis", timed(written*1000))
		f("milliseconds for seconds", inSeconds("millis"), finding.WrongTimeUnit)
		s.with(byBackfill, committed("g.p", cluster.Commits{{Topic: "millis"}: {}})).check("the group has read the topic", inSeconds("millis"))
		s.topic("mixed", timed(written*1000), timed(written))
		f("one record is right", inSeconds("mixed"))
		const julianDay = 2461192
		s.topic("julian", timed(julianDay))
		f("a Julian date", inSeconds("julian"), finding.WrongTimeUnit)
		s.topic("counting", timed(julianDay/2-1))
		s.put("counting", time.Minute, slices.Repeat([]string{timed(julianDay)}, cluster.TailLeast)...)
		f("a test that has counted up to it", inSeconds("counting"))
	})
}
