package plan

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file says which windows a new second stage will skip, because its first stage has skipped part of them or is going
// to. A worker decides that from the first stage's commits (core/engine/stagegaps.go). A first stage that is deployed
// together with it has none yet, so its planned positions stand in for them. Times are event times in ns.

// stageStarts works out where the sinks of the planned versions will begin.
type stageStarts struct {
	versions []*version
	reports  map[*version]preflight.Report
	// skipped has, for the sinks of new second stages, the end of the last window that is skipped for a first stage.
	skipped map[string]int64
	done    map[*version]bool
}

// findStageSkips adds a note to each new second stage that will skip windows. The deployed commits must have been read.
func findStageSkips(versions []*version, reports map[*version]preflight.Report) {
	s := stageStarts{versions: versions, reports: reports, skipped: map[string]int64{}, done: map[*version]bool{}}
	for _, v := range versions {
		s.visit(v)
	}
}

// visit finds the skips of a version, after those of the stages before it.
func (s *stageStarts) visit(v *version) {
	origin := s.reports[v].Origin
	isNew := v.deployed == nil && len(origin.Written) == 0 && len(origin.StartsOver) == 0
	if s.done[v] || !isNew || v.Spec.Window.Kind() != spec.KindClock {
		return
	}
	s.done[v] = true
	for _, standing := range v.standings {
		inputBegins := s.begins(standing)
		for i, size := range v.Sizes() {
			sink := size.Sink(standing.Topic)
			begins, through := stages.SkipAtFirstStart(size.Windows, inputBegins, origin.CompleteFrom)
			if through == stream.None || through <= s.skippedIn(v, i, sink) {
				continue
			}
			s.skipped[sink] = through
			source, _ := v.SourceOf(standing.Topic)
			f := openwindows.StageSkip(standing.Topic, begins, sink, through)
			v.findings = append(v.findings, f.At(v.Spec, v.Spec.Sources[source].Path))
		}
	}
}

// begins returns the time from which on the results of a first stage are complete, or None if it skips no first windows.
func (s *stageStarts) begins(standing stages.Standing) int64 {
	committed := int64(stream.None)
	if standing.History != nil {
		committed = standing.History.Begins
	} else if standing.Fallback != stages.NoSources { // The source of a middle stage may be a sink that the deploy creates.
		return stream.None
	}
	i := slices.IndexFunc(s.versions, func(v *version) bool { return v.Plan == standing.Writer })
	if i < 0 {
		return committed
	}
	writer := s.versions[i]
	s.visit(writer)
	size := slices.Index(writer.Sizes(), standing.Size())
	planned := stages.ResultsAfter(standing.Size(), s.skippedIn(writer, size, standing.Topic))
	return max(committed, planned)
}

// skippedIn returns the end of the last window that a version skips at the beginning of a sink, or None. size is the index
// of the window size that writes the sink.
func (s *stageStarts) skippedIn(v *version, size int, sink string) int64 {
	through, ok := s.skipped[sink]
	if !ok {
		through = stream.None
	}
	for i := range v.positions {
		pos := v.positions[i].Sizes()[size]
		if v.Sizes()[size].Sink(pos.Topic) == sink {
			through = max(through, pos.Checkpoint.SinkHistory().Begins)
		}
	}
	return through
}
