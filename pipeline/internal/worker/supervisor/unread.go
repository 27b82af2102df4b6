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

// replace replaces one of the two lists.
func (u *unreadTopics) replace(list *[]finding.Finding, found []finding.Finding) {
	u.mu.Lock()
	defer u.mu.Unlock()
	*list = found
	u.board.Set(finding.TopicsUnusable, slices.Concat(u.paused, u.excluded)...)
}
