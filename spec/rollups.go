package spec

import "time"

// Rollup is a further window size of a pipeline.
type Rollup struct {
	Size time.Duration
	Sink string // as Sink.Topic
}

// Sizes returns a pipeline for each window size of p: that of Window, and then those of Rollups. None
// of them has rollups. Windows of rollups are tumbling, and otherwise like those of Window.
func (p Pipeline) Sizes() []Pipeline {
	rollups := p.Rollups
	p.Rollups = nil
	all := []Pipeline{p}
	for _, r := range rollups {
		p.Window.Size, p.Window.Advance, p.Sink.Topic = r.Size, r.Size, r.Sink
		all = append(all, p)
	}
	return all
}
