package supervisor

import (
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
)

// unreadTopics keeps the problem topics-unusable, to which two goroutines contribute: the one that checks the topics,
// and that of the worker.
type unreadTopics struct {
	board *problems.Board

	mu       sync.Mutex
	excluded []finding.Finding // the topics that have failed a check
	paused   []finding.Finding // the shards that the worker has paused
}

func (u *unreadTopics) setExcluded(found []finding.Finding) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.excluded = found
	u.publish()
}

func (u *unreadTopics) setPaused(found []finding.Finding) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.paused = found
	u.publish()
}

// publish puts both lists on the board. The caller holds the lock.
func (u *unreadTopics) publish() {
	u.board.Set(finding.TopicsUnusable, slices.Concat(u.paused, u.excluded)...)
}
