package monitor

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file notices two unrelated pipelines with the same id. They share a consumer group, in which the one that was loaded
// last counts as the newer version, so nobody reads the topics of the other.

// displacedAfter is how long a rollout that changes all topics may take. Until then, it looks the same.
const displacedAfter = 10 * time.Minute

// Displaces notes the pipeline's topics if a newer version is at work that reads none of them.
func (w *Watch) Displaces(unread []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.unread) == 0 {
		w.unreadSince = time.Now()
	}
	w.unread = unread
}

// reportDisplaced raises or clears the problem of a pipeline whose topics have not been read for displacedAfter.
func (w *Watch) reportDisplaced(state status.State) {
	w.mu.Lock()
	unread := w.unread
	since := w.unreadSince
	w.mu.Unlock()

	isDisplaced := len(unread) > 0 && time.Since(since) >= displacedAfter
	switch {
	case state == status.Superseded && isDisplaced:
		w.Problems.Set(finding.StandingBy, finding.Problem(finding.StandingBy,
			"Since %s UTC, this worker has been displaced by a pipeline with the same id that reads none of its topics: %s.",
			since.UTC().Format(time.DateTime), words.List(unread, 3)).
			Titled("Another pipeline with the same id has displaced this one").
			Do("If the two are unrelated, give the newer one another name or id. If this version is obsolete, stop this worker."))
	case state != status.Preparing && !isDisplaced: // A start raises the same code for reasons of its own.
		w.Problems.Clear(finding.StandingBy)
	}
}
