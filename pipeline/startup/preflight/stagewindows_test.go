package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestWindowsThatDoNotFitASecondStage(t *testing.T) {
	playWithoutCluster(t, "stagewindows", func(s *scene) {
		f := s.judging(preflight.WindowWarnings)
		windows := func(outer, inner string) string { return secondStage("", ", window: "+outer, ", window: "+inner) }
		f("the windows nest", windows("1h", "30m"))
		f("they cross", windows("1h", "40m"), finding.StageMisaligned)
		f("a rollup does not repeat the warning", windows("1h, rollups: [3h]", "40m"), finding.StageMisaligned)
		f("a maximum is not added up", windows("1h, aggregates: {n: max(x)}", "40m"))
		f("the first stage has sessions", windows("1h", "{session: 7m}"))
		f("the second stage has sessions", windows("{session: 1h}", "40m"))
		f("the results overlap", windows("1h", "{size: 30m, advance: 10m}"), finding.StageMisaligned)
		f("each window gets one of them", windows("10m", "{size: 30m, advance: 10m}"))
		const crossing = ", window: 40m, aggregates: {x: sum(x), y: max(y), at: last_time(x)}"
		f("the time is any value", secondStage("time: y", ", window: 1h", crossing))
		f("the time is that of a record", secondStage("time: at", ", window: 1h", crossing), finding.StageMisaligned)
		ending := func(field, sink string) string {
			return beside(reading("mid", "time: "+field)+", window: 1h", reading("raw")+", aggregates: {x: sum(x)}, sink: {topic: mid"+sink+"}")
		}
		f("time is the middle", ending("time", ""))
		f("time is the end", ending("time", ", time: end"), finding.StageMisaligned)
		f("the timestamp of the end", ending("window_end", ", timestamps: true"), finding.StageMisaligned)
		f("the timestamp of the start", ending("window_start", ", timestamps: true"))
		f("the start, although time is the end", ending("window_start", ", timestamps: true, time: end"))
		f("an aggregate of that name", secondStage("time: window_end", ", window: 1h", ", aggregates: {x: sum(x), window_end: 'window_end() - 1'}"))
	})
}
