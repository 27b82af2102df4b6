package kafka

import (
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file reports a rejected reload as a problem. A reload is all or nothing, so it concerns every pipeline of the
// process: any of them may be running with an outdated spec or table.

// rejection has the reasons why the last reload was rejected.
type rejection struct {
	mu      sync.Mutex // also held while a board is updated, so that old reasons cannot replace newer ones there
	reasons []finding.Finding
}

// NoteReload records the outcome of an attempt to reload the specs. If err is not nil, all pipelines report the problem
// reload-rejected until NoteReload is called with nil. [Run] does not call it, because a reload can also fail before it
// gets there, while the specs are being loaded.
func (m *Monitor) NoteReload(err error) {
	reasons := reasonsOfRejection(err, time.Now())
	m.rejection.mu.Lock()
	m.rejection.reasons = reasons
	m.rejection.mu.Unlock()
	m.reportRejection()
}

// reportRejection has to be repeated, because the board of a pipeline forgets the problem when the pipeline restarts.
func (m *Monitor) reportRejection() {
	m.rejection.mu.Lock()
	defer m.rejection.mu.Unlock()
	for _, w := range m.watches() {
		w.problems.Set(finding.ReloadRejected, m.rejection.reasons...)
	}
}

// reasonsOfRejection returns a finding for each error in err.
func reasonsOfRejection(err error, at time.Time) (found []finding.Finding) {
	for _, cause := range finding.Causes(err) {
		f := finding.New(finding.ReloadRejected,
			"The reload at %s was rejected, so this pipeline still runs with the spec and the tables from before it: %s",
			toTheSecond(at.UnixNano()), words.Stop(cause.Error()))
		found = append(found, f.Do("Fix the error, or undo the change, and reload again."))
	}
	return found
}
