// Package dashboard serves the Prometheus metrics and the health checks of a process. Its input is a Source, which
// returns a snapshot (a status.Pipeline) of each pipeline. Begin with Handler in serve.go, which has these routes:
//
//	/metrics    the table of metrics in metrics.go and work.go
//	/livez      fails if a worker hangs or has hit a fatal error, so that it needs a restart (Stuck)
//	/readyz     fails if a pipeline has not joined its consumer group, or a shard makes no progress (Troubles)
//	/startedz   fails until a rollout may go on to replace the next worker (started.go)
//
// The package also has Judge, which gives the verdict on a pipeline that the log, `aggrun status` and the web page
// show. The page itself is in the subpackage page.
//
// Snapshots are read when a request arrives. No request can change anything or start a profile. The package only knows
// the snapshots, and depends neither on how pipelines work nor on where the snapshots come from.
package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// Source returns snapshots of the pipelines of a process, by name.
type Source func() []status.Pipeline

// Build says which program this is.
type Build struct{ Version, Go string }

// Clock returns the current time, as time.Now does.
type Clock func() time.Time
