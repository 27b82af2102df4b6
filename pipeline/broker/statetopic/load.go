package statetopic

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	readLimit = time.Minute // then a new client continues, if this one has got on
	worthSkip = 64          // records that cost more to read than a new client does
)

// Loader returns a Loader that reads until ctx ends.
func (t *Topic) Loader(ctx context.Context) state.Loader { return loader{t, ctx} }

type loader struct {
	*Topic
	ctx context.Context
}

// Load implements state.Loader.
func (l loader) Load(wanted []state.Pointer) (map[state.Pointer][][]byte, error) {
	if len(wanted) == 0 {
		return nil, nil
	}
	start, end, err := l.bounds(l.ctx)
	a := state.NewAssembler(wanted)
	for at := a.Next(start); at < end && err == nil; at = a.Next(at) {
		at, err = l.read(a, at, end)
	}
	return a.Found, err
}

// read passes the records of [from, to) to a, until the next that it needs are far ahead. It returns
// the offset at which it has stopped.
func (l loader) read(a *state.Assembler, from, to int64) (next int64, err error) {
	ctx, enough := context.WithCancel(l.ctx)
	defer enough()
	next = from
	unread := cluster.Ranges{l.partition(): {From: from, To: to}}
	failed, err := l.Cluster.Read(ctx, readLimit, unread, func(r *kgo.Record) {
		a.Add(r.Offset, state.Chunk{Key: r.Key, Value: r.Value})
		if next = r.Offset + 1; a.Next(next)-next > worthSkip {
			enough()
		}
	})
	switch {
	case ctx.Err() != nil:
		return next, l.ctx.Err()
	case err != nil || failed[l.Name] != nil:
		return next, cmp.Or(err, failed[l.Name])
	case len(unread) == 0:
		return to, nil
	case next == from && l.Cluster.ReadsThrottled():
		return next, fmt.Errorf("cannot read the state topic %s: the brokers hold its records back, because they exceed a quota. %s",
			l.Name, cluster.QuotaRemedy)
	case next == from:
		return next, fmt.Errorf("cannot read the state topic %s: the broker returned no records within %v", l.Name, readLimit)
	}
	return next, nil
}
