package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

func TestRetentionForRevisions(t *testing.T) {
	play(t, "updates", func(s *scene) {
		s.topic("t")
		keeping := func(ms string) *call { return s.with(configured("t", cluster.RetentionMS, ms)) }
		revising := reading("t") + ", updates: {revise: 1h}"
		keeping("3660000").check("the window and revise are enough", revising)
		keeping("3659999").check("a millisecond less is not", revising, finding.ReviseRetention)
		keeping("-1").check("no limit", revising)
		deduplicating := reading("t", "unique: {by: id, within: 1h}") + ", updates: {revise: 1h}"
		keeping("7260000").check("unique.within adds to the need", deduplicating)
		keeping("7259999").check("and is named", deduplicating, finding.ReviseRetention)
	})
}
