package monitor

import (
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
)

// This file reports a rejected reload as a problem. A reload is all or nothing, so it concerns every pipeline of the
// process: any of them may be running with an outdated spec or table.

// rejection has the reasons why the last reload was rejected.
type rejection struct {
	mu      sync.Mutex // also held while a board is updated, so that old reasons cannot replace newer ones there
	reasons []finding.Finding
}

// NoteReload makes all pipelines report that a reload was rejected with err, until it is called with nil.
func (m *Monitor) NoteReload(err error) {
	reasons := detect.RejectedReload(err, time.Now())
	m.rejection.mu.Lock()
	m.rejection.reasons = reasons
	m.rejection.mu.Unlock()
	m.reportRejection()
}

// reportRejection has to be repeated, because the board of a pipeline forgets the problem when the pipeline restarts.
func (m *Monitor) reportRejection() {
	m.rejection.mu.Lock()
	defer m.rejection.mu.Unlock()
	for _, w := range m.Watches() {
		w.Problems.Set(finding.ReloadRejected, m.rejection.reasons...)
	}
}
