package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestAddedRollups(t *testing.T) {
	play(t, "rollups", func(s *scene) {
		s.minutes("t", 10, 9, 8)
		s.with(byWorker).check("all sizes have one name", reading("t")+", rollups: [2m], sink: {format: influx, name: m}", finding.SinkNameShared)
		s.with(byWorker).check("the name has the size", reading("t")+", rollups: [2m], sink: {format: influx, name: 'm_{size}'}")
		const sinks = ", sink: 'out-{size}'"
		s.deploy(reading("t") + sinks)
		added := reading("t") + sinks + ", rollups: [2m]"
		s.with(byWorker).check("a new rollup", added)
		s.with(byWorker, failing("FirstWindows", errDenied)).check("the first results are denied", added, finding.WindowsPartial)
		s.with(byWorker, failing("FirstWindows", errDown)).check("they cannot be read", added)
		s.deploy("pipelines: {" + pipelineText("old", reading("t")+", window: 2m, sink: out-2m") + "}")
		s.with(byWorker).check("it continues after another writer", added)
		s.with(byWorker, failing("LastResults", errDown)).check("whose results cannot be read", added)
		s.with(byWorker, atWork("g.old")).check("which has to stop first", added, finding.SinkBusy)
		s.topic("out-3m")
		s.with(byWorker).check("its sink is empty", reading("t")+sinks+", rollups: [3m]")
	})
}
