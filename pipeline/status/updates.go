package status

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Updates counts the results that were written to updates topics.
type Updates struct {
	Enabled                 bool // the pipeline has such topics
	Partial, Final, Revised int64
}

// Add counts more of them.
func (u *Updates) Add(written []stream.Result) {
	for i := range written {
		switch written[i].Status {
		case stream.Partial:
			u.Partial++
		case stream.Final:
			u.Final++
		case stream.Revised:
			u.Revised++
		}
	}
}

// RevisionLag is for how long a late record has been waiting for its window to be revised, at most.
func (p *Pipeline) RevisionLag(now time.Time) (lag time.Duration) {
	for i := range p.Worker.Shards {
		if since := p.Worker.Shards[i].Unrevised; since != 0 {
			lag = max(lag, time.Duration(p.Clock(now)-since))
		}
	}
	return lag
}
