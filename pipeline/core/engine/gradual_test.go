package engine

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// noting is a flow that notes the bits of its results. It aborts every third commit of results.
type noting struct {
	*flow
	commits int
	pages   int
	bits    strings.Builder
}

func (s *noting) aborts(c *Commit) bool {
	s.commits++
	return len(c.Results) > 0 && s.commits%3 == 0
}

func (s *noting) Commit(c *Commit) (bool, error) {
	if s.aborts(c) {
		return false, nil
	}
	s.bits.WriteString(testkit.Bits(c.Results))
	return true, nil
}

// inParts does the same, but asks for a few results at a time, and aborts half way.
type inParts struct {
	*noting
	random *rand.Rand
}

func (inParts) TakesPages() bool { return true }

func (s inParts) CommitGradually(c *Commit, compute func(int)) (bool, error) {
	if s.aborts(c) {
		compute(len(c.Results) / 2)
		return false, nil
	}
	for page, left := c.Results, c.Unlisted; ; left -= len(page) {
		for from := 0; from < len(page); {
			to := min(from+s.random.IntN(5), len(page))
			compute(to)
			s.bits.WriteString(testkit.Bits(page[from:to]))
			from = to
		}
		if left == 0 {
			break
		}
		page = c.NextPage()
		s.pages++
	}
	return true, nil
}

// A gradual client gets the same bits as any other, also if it gets the groups of a window in pages.
func TestGradualClient(t *testing.T) {
	for _, page := range []int{1, 2, 3, 6, 7, 10_000} {
		plan, err := planner.Compile(testkit.Sample(func(p *spec.Pipeline) {
			p.Operations, p.GroupBy = testkit.FirstWork, []string{"key"}
			p.Window = spec.Window{Size: 2 * time.Second, Advance: time.Second}
			p.Aggregates = []spec.Named{{Name: "spread", Text: "max(v0) - min(v0)"}}
		}), planner.Options{Results: page})
		if err != nil {
			t.Fatal(err)
		}
		const groups = 7
		whole, parts := &noting{flow: newStream(plan, 1, 200, groups)}, &noting{flow: newStream(plan, 1, 200, groups)}
		for s, client := range map[*noting]Client{whole: whole, parts: inParts{parts, rand.New(rand.NewPCG(1, 2))}} {
			w := NewWorker(plan, client, false)
			for i := range testsize.Rounds(20, 100) {
				s.reads = i > 1
				s.step(t, w)
			}
		}
		if whole.commits < testsize.Rounds(4, 6) || whole.bits.Len() == 0 || parts.bits.String() != whole.bits.String() {
			t.Errorf("pages of %d, %d commits: the results differ, in %d and %d bytes", page, whole.commits, parts.bits.Len(), whole.bits.Len())
		}
		if (parts.pages > 0) != (page < groups) {
			t.Errorf("%d pages of %d for windows of %d groups", parts.pages, page, groups)
		}
	}
}
