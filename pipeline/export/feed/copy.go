package feed

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file copies the records of one topic to the table, a fetch at a time.

// pass says which records of a topic are applied. A record is moved if it is not in the partition to which its key would
// be written now.
type pass uint8

const (
	movedPass pass = iota // applies only moved records, and advances Position.Moved
	mainPass              // applies all that the other pass has not, and advances Position.Next
)

// offsetOf returns the field of a position that the pass advances.
func (p pass) offsetOf(position *Position) *int64 {
	if p == movedPass {
		return &position.Moved
	}
	return &position.Next
}

// transactionPause is the time between two attempts to read past a transaction that is still open.
const transactionPause = 25 * time.Millisecond

// copy applies the records of a leg.
func (f *Feed) copy(ctx context.Context, l *leg, p pass) error {
	err := f.copyFetches(ctx, l, p)
	return cmp.Or(f.awaitWrite(), err)
}

// copyFetches is copy without the wait for the last write.
func (f *Feed) copyFetches(ctx context.Context, l *leg, p pass) error {
	for {
		from := map[stream.Partition]int64{}
		for _, id := range l.partitions {
			position := f.positions[id]
			offset := max(*p.offsetOf(&position), position.Next, f.starts[id])
			beginsPartition := p == mainPass && position.Next == Unread && !l.isLimited()
			if offset < l.stops[id] || beginsPartition {
				from[id] = offset
			}
		}
		if len(from) == 0 {
			return nil
		}
		advanced, err := f.copyFetch(ctx, l, from, p)
		if err == nil && !advanced {
			err = cmp.Or(f.awaitWrite(), cluster.Pause(ctx, transactionPause))
		}
		if err != nil {
			return err
		}
	}
}

// copyFetch applies the records of one fetch, and reports whether any position has advanced.
func (f *Feed) copyFetch(ctx context.Context, l *leg, from map[stream.Partition]int64, p pass) (bool, error) {
	release, err := f.takeSlot(ctx)
	if err != nil {
		return false, err
	}
	defer release()
	fetched, err := f.Log.Fetch(ctx, from)
	if err != nil {
		return false, err
	}

	c := copier{Feed: f, leg: l, pass: p, batch: &Batch{}, reached: map[stream.Partition]Position{}}
	for _, id := range l.partitions {
		part, wasFetched := fetched[id]
		if !wasFetched {
			continue
		}
		if err := c.copyPartition(ctx, id, from[id], part); err != nil {
			return false, err
		}
	}
	err = c.flush(ctx)
	return c.advanced, err
}

func (f *Feed) takeSlot(ctx context.Context) (release func(), err error) {
	select {
	case f.Slots <- struct{}{}:
		return func() { <-f.Slots }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// copier collects the records of one fetch in batches.
type copier struct {
	*Feed
	leg     *leg
	pass    pass
	batch   *Batch
	reached map[stream.Partition]Position // the positions that are stored with the batch

	advanced     bool // a batch has been handed to the Store
	checkedCount bool // the number of partitions has been confirmed since the fetch
}

// copyPartition applies the fetched records of a partition that are below its stop. The fetch began at the offset from.
func (c *copier) copyPartition(ctx context.Context, id stream.Partition, from int64, fetched Fetched) error {
	position := c.positions[id]
	offset := c.pass.offsetOf(&position)
	metResult := false
	for _, r := range fetched.Records {
		if r.Offset >= c.leg.stops[id] {
			break
		}
		if !isResult(r) {
			continue
		}
		if c.holdsBack(c.leg, id, r) {
			break
		}
		metResult = true
		isMoved := r.Key != nil && cluster.HomeOf(r, len(c.leg.partitions)) != id.ID
		isPending := isMoved && r.Offset >= c.positions[id].Moved
		if c.pass == movedPass && !isMoved || c.pass == mainPass && isMoved && !isPending {
			continue
		}
		if c.pass == mainPass && isPending && !c.checkedCount {
			// Either the topic has grown, or this is the tombstone of an old record, or its writer has old metadata.
			if err := c.checkTopics(ctx, true); err != nil {
				return err
			}
			c.checkedCount = true
		}
		if err := c.apply(ctx, r, &position); err != nil {
			return err
		}
		if c.Size.isFull(c.batch) {
			*offset = r.Offset + 1
			c.reached[id] = position
			if err := c.flush(ctx); err != nil {
				return err
			}
		}
	}
	if *offset == Unread && c.leg.isLimited() && !metResult && fetched.Next >= c.leg.stops[id] {
		// The partition stays unread, because the rest of the sink may have records whose twins it has lost.
		c.leg.stops[id] = from
		return nil
	}
	*offset = max(*offset, from, min(fetched.Next, c.leg.stops[id]))
	if position != c.positions[id] {
		c.reached[id] = position
	}
	return nil
}

// flush writes the batch, unless no position has advanced, and begins a new one.
func (c *copier) flush(ctx context.Context) error {
	if len(c.reached) == 0 {
		return nil
	}
	c.batch.finish()
	if err := c.write(ctx, c.batch, slices.Collect(maps.Values(c.reached))); err != nil {
		return err
	}
	c.advanced = true
	c.batch = &Batch{}
	clear(c.reached)
	return nil
}
