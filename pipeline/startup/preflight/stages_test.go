package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// secondStage returns a spec in which p reads the sink mid of q, which computes x unless its settings say otherwise.
func secondStage(source, settings, first string) string {
	if !strings.Contains(first, "aggregates:") && !strings.Contains(first, "operations:") {
		first += ", aggregates: {x: sum(x)}"
	}
	return beside(reading("mid", source)+settings, reading("raw")+", sink: mid"+first)
}

func TestSecondStagesThatCannotFollow(t *testing.T) {
	playWithoutCluster(t, "stages", func(s *scene) {
		f := s.judging(preflight.StageFindings)
		const (
			highest  = ", aggregates: {n: max(x)}"
			sharded  = ", shard: partition, group_by: $partition"
			sessions = ", window: {session: 1m, max: 1h}"
			spans    = ", window: {from: runs, start: a, end: b}"
		)
		f("the usual case", secondStage("", highest, sharded))
		f("the writer has sessions", secondStage("", highest, sessions), finding.StageUnordered)
		f("and several shards", secondStage("", highest, sessions+sharded), finding.StageUnordered)
		f("the grace covers twice window.max and the gap", secondStage("", highest+", window: {size: 1m, grace: 121m}", sessions))
		f("a minute less does not", secondStage("", highest+", window: {size: 1m, grace: 120m}", sessions), finding.StageUnordered)
		f("the reader takes their ends", secondStage("time: {field: end, unit: ms}", highest, sessions+", aggregates: {x: sum(x), end: 'window_end() * 1000'}"))
		f("the writer has spans", secondStage("", highest, spans), finding.StageUnordered)
		f("with several shards", secondStage("", highest, spans+sharded), finding.StageUnordered)
		f("the time is computed from an end", secondStage("time: y", highest, ", aggregates: {x: sum(x), y: '0 - window_end()'}"), finding.StageUnordered)
		f("unless it is named after the function", secondStage("time: window_end", highest, ", aggregates: {x: sum(x), window_end: '0 + window_end()'}"))
		f("the reader has sessions", secondStage("", highest+sessions, ""))
		f("behind several shards", secondStage("", highest+sessions, sharded), finding.StageUnordered)
		f("its own time is in order", secondStage("time: time", highest, ""))
		f("but not over several shards", secondStage("time: time", highest, sharded), finding.StageUnordered)
		f("its own time is any value", secondStage("time: y", highest, ", aggregates: {x: sum(x), y: max(y)}"), finding.StageUnordered)
		f("another source can move on", beside(reading("[mid, other]", "time: time")+highest+", sink: out, idle: 1m", reading("raw")+", sink: mid"), finding.StageUnordered)
		f("not if each partition is a shard", beside(reading("[mid, other]", "time: time")+highest+", sink: out, idle: 1m, shard: partition, group_by: [$topic, $partition]", reading("raw")+", sink: mid"))
		f("two writers", "pipelines: {"+pipelineText("p", reading("mid")+highest)+", "+pipelineText("q", reading("a")+", sink: mid")+", "+
			pipelineText("r", reading("'m*'")+", sink: '{topic}d'")+"}", finding.StageUnordered)
		f("a cycle", beside(reading("a")+", sink: b"+highest, reading("b")+", sink: a"+highest), finding.StageUnordered)

		const lastTime = ", aggregates: {x: sum(x), at: last_time(x)}"
		nested := func(outer, inner string) string {
			return secondStage("time: at", highest+", window: "+outer, lastTime+", window: "+inner)
		}
		f("the time of a record in nested windows", nested("1h", "30m"))
		f("the sizes do not nest", nested("1h", "40m"), finding.StageUnordered)
		f("the grace covers a window", nested("{size: 1h, grace: 40m}", "40m"))
		f("the offset divides a window", nested("{size: 1h, offset: 10m}", "30m"), finding.StageUnordered)
		f("the advance divides a window", nested("{size: 1h, advance: 10m}", "30m"), finding.StageUnordered)
		f("the inner windows overlap", nested("1h", "{size: 30m, advance: 10m}"), finding.StageUnordered)
		f("the inner windows do not divide a day", nested("14h", "7h"), finding.StageUnordered)
		f("a time zone can divide half an hour", nested("{size: 1d, timezone: Asia/Kathmandu}", "30m"), finding.StageUnordered)
		f("but not a quarter", nested("{size: 1d, timezone: Asia/Kathmandu}", "15m"))
	})
}
