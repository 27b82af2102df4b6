package supervisor

import (
	"context"
	"time"
)

// owner implements member.Owner. It passes each request of a membership on to the type whose job it is.
type owner struct {
	preparer  *preparer
	creator   *creator
	deletions *deletions
}

// Discover adds no topics to a backfill, which reads only those that it has scanned.
func (o owner) Discover(ctx context.Context) (added []string, err error) {
	if o.preparer.cfg.backfill {
		return nil, nil
	}
	return o.preparer.discover(ctx)
}

func (o owner) Excludes(topic string) bool { return o.preparer.excluded.Has(topic) }

func (o owner) CheckDeleted(ctx context.Context, age time.Duration) error {
	return o.deletions.check(ctx, age)
}

func (o owner) CreateDeadLetter(ctx context.Context) error { return o.creator.createDeadLetter(ctx) }

func (o owner) CreateStateTopic(ctx context.Context) error { return o.creator.createAnyStateTopic(ctx) }
