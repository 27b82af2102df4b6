package registry

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file waits for schemas that a registry does not know yet. Registries may have several nodes. A
// producer registers a schema with one of them and writes a record at once, and another node, which we
// ask, reads the schema a moment later.

// AwaitID does the same as Find. But it asks for a schema that the registry does not know again and
// again, for as long as most, before it returns nil.
func (r *Client) AwaitID(ctx context.Context, subject string, id ID, most time.Duration) (*format.Schema, error) {
	if delegate := inquiry.DelegateOf(ctx); delegate != nil && r.learnt(nameOf(subject, id)) == nil {
		question := inquiry.Lookup{Registry: r.Name, Subject: subject, ID: id}
		answer, err := delegate(question, func(ctx context.Context) (any, error) { return r.AwaitID(ctx, subject, id, most) })
		schema, _ := answer.(*format.Schema)
		return schema, err
	}
	began, most := time.Now(), r.patience.left(most)
	wait := connect.Backoff{Least: 50 * time.Millisecond, Most: time.Second}
	for told := false; ; told = true {
		schema, err := r.Find(ctx, subject, id)
		waited := time.Since(began)
		switch {
		case schema != nil || err != nil && !errors.Is(err, errUnknown):
			return schema, err
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case waited >= most:
			r.patience.spend(r.patience.uncounted(waited))
			return nil, err
		case !told:
			r.log.Info(fmt.Sprintf("The %s registry does not know schema id %s of subject %s yet; waiting up to %s for it.",
				r.Name, id, subject, most.Round(time.Millisecond)),
				"registry", r.Name, "subject", subject, "schema", id.String(), "at_most", most)
		}
		wait.Sleep(ctx)
	}
}

// patience bounds how long is waited in vain. Records may have any number of ids that do not exist.
// Each wait takes half of what is left at most, and what was spent comes back slowly.
type patience struct {
	mu    sync.Mutex
	spent time.Duration
	at    time.Time // when spent was last computed
	ended time.Time // when the last wait ended in vain
}

// recovery is how many times longer it takes until patience comes back.
const recovery = 100

// left returns how long to wait, if it would be most at first.
func (p *patience) left(most time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.spent, p.at = max(p.spent-now.Sub(p.at)/recovery, 0), now
	return max(most-p.spent/2, 0)
}

// uncounted returns the part of a wait that has just ended which no other wait has spent. If many topics wait at the
// same time, that time counts once.
func (p *patience) uncounted(waited time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	waited = min(waited, time.Since(p.ended))
	p.ended = time.Now()
	return waited
}

func (p *patience) spend(waited time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.spent += waited
}
