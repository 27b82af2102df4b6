package feed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file opens a Feed: it compares the stored positions with the topics as they are now.

// Position says how far a partition has been copied to a table. It is a row of aggrun_offsets.
type Position struct {
	stream.Partition
	TopicID string // tells a topic from a later one with the same name; empty if the brokers have no ids
	// Next is the offset of the next record to apply, or Unread.
	Next int64
	// Moved is the offset below which all moved records have been applied. It matters only while it is above Next.
	Moved int64
	// Newest is the start of the newest window that has been applied, in ns since the epoch, or 0.
	Newest int64
	// Missing is the period of the results that retention has removed before they were read (gaps.go). A Store widens
	// the period that it has by this one, and never narrows it.
	Missing Period
}

// Unread is the Next of a partition that had already lost its oldest records when the export was added, until it is
// first read. That loss is not a gap in the export.
//
// A rewind sets both Next and Moved to Unread. The partition is then read from its start again, into a table that already
// has rows.
const Unread = -1

// isRewoundAndCut reports whether a partition is about to be read again, and has lost its oldest records.
func (f *Feed) isRewoundAndCut(id stream.Partition) bool {
	p := f.positions[id]
	return p.Next == Unread && p.Moved == Unread && f.starts[id] > 0
}

func (p Position) hasOffsetsOf(other Position) bool {
	return p.Partition == other.Partition && p.Next == other.Next && p.Moved == other.Moved
}

// ErrNoSink says that the sink does not exist, so there is nothing to copy.
var ErrNoSink = errors.New("the sink does not exist")

// Open prepares the table, and returns a Feed that continues from its positions.
func Open(ctx context.Context, cfg Config) (*Feed, error) {
	if err := cfg.Store.Prepare(ctx); err != nil {
		return nil, err
	}
	stored, err := cfg.Store.Positions(ctx)
	if err != nil {
		return nil, err
	}
	cfg.Observer.Lacks(missingIn(stored))
	f := &Feed{Config: cfg, decoder: newDecoder(cfg), positions: map[stream.Partition]Position{}}
	for _, p := range stored {
		p.Missing = Period{}
		f.positions[p.Partition] = p
	}
	if err := f.findLanes(ctx, stored); err != nil {
		return nil, err
	}
	if f.starts, err = f.Log.Starts(ctx, f.Partitions()); err != nil {
		return nil, err
	}
	if f.ends, err = f.Log.Ends(ctx, f.Partitions(), true); err != nil {
		return nil, err
	}
	if err := f.repairTruncations(ctx); err != nil {
		return nil, err
	}

	var changed []Position
	for _, l := range f.lanes {
		positions, err := f.reconcile(ctx, l)
		if err != nil {
			return nil, err
		}
		changed = append(changed, positions...)
	}
	if len(changed) == 0 {
		f.report(0, 0)
		return f, nil
	}
	if err := f.write(ctx, &Batch{}, changed); err != nil {
		return nil, err
	}
	if err := f.awaitWrite(); err != nil {
		return nil, err
	}
	cfg.Observer.Lacks(missingIn(slices.Concat(stored, changed)))
	return f, nil
}

// findLanes lists the topics to read.
func (f *Feed) findLanes(ctx context.Context, stored []Position) (err error) {
	for _, p := range stored {
		if p.Topic != f.Target.Sink && p.Topic != f.Target.Updates {
			f.names = append(f.names, p.Topic)
		}
	}
	slices.Sort(f.names)
	f.names = slices.Insert(slices.Compact(f.names), 0, f.Target.Sink)
	if f.Target.Updates != "" {
		f.names = append(f.names, f.Target.Updates)
	}
	if f.topics, err = f.Log.Topics(ctx, f.names, true); err != nil {
		return err
	}

	for _, name := range f.names {
		l := lane{topic: name, role: f.roleOf(name)}
		topic, exists := f.topics[name]
		switch {
		case !exists && l.role == sink:
			return ErrNoSink
		case !exists && l.role == updates:
			return fmt.Errorf("the updates topic %s does not exist, or may not be described", name)
		case !exists:
			continue
		}
		for id := range topic.Partitions {
			l.partitions = append(l.partitions, stream.Partition{Topic: name, ID: int32(id)})
		}
		f.lanes = append(f.lanes, l)
	}
	return nil
}

func (f *Feed) roleOf(topic string) role {
	switch topic {
	case f.Target.Sink:
		return sink
	case f.Target.Updates:
		return updates
	}
	return formerUpdates
}

// reconcile returns the positions of a lane that have to change before it can be read.
func (f *Feed) reconcile(ctx context.Context, l lane) (changed []Position, err error) {
	topicID := f.topics[l.topic].ID
	_, wasRead := f.positions[l.partitions[0]]
	isRecreated := slices.ContainsFunc(l.partitions, func(id stream.Partition) bool {
		// Without topic ids, only a log that ends before its position shows that the topic is another one.
		return topicID == "" && f.positions[id].Next > f.ends[id].High
	})
	isNew := func(id stream.Partition) bool {
		p, isStored := f.positions[id]
		return !isStored || isRecreated || p.TopicID != "" && topicID != "" && p.TopicID != topicID
	}
	hasGrown := slices.ContainsFunc(l.partitions, isNew)
	var committed, afterLone map[stream.Partition]int64
	isReloaded := slices.ContainsFunc(l.partitions, f.isRewoundAndCut)
	if isReloaded {
		f.Observer.Reloads(l.topic)
	}
	if !wasRead && l.role == sink || isReloaded {
		committed, err = f.Log.Committed(ctx)
	} else if !wasRead {
		afterLone, err = f.offsetsAfterLone(ctx, l)
	}
	if err != nil {
		return nil, err
	}

	for _, id := range l.partitions {
		stored, isStored := f.positions[id]
		p := stored
		if isNew(id) {
			p = Position{Partition: id}
		}
		if isNew(id) && isStored {
			// Nobody can tell whether the former topic had further results when it was deleted.
			p.Missing = f.periodAfter(l, stored)
		}
		p.TopicID = topicID
		if !wasRead && f.starts[id] > 0 {
			p.Next = Unread
		}
		if !wasRead && f.starts[id] > 0 && f.Store.IsInherited() {
			p.Moved = Unread
		}
		if afterLone[id] > f.starts[id] {
			p.Next = afterLone[id]
		}
		if offset, isCommitted := committed[id]; isCommitted && offset < f.starts[id] && p.Next == Unread {
			// The export was due to read these records before the database had any position of it, or before the rewind.
			if p.Missing, err = f.periodBeforeStart(ctx, l, p); err != nil {
				return nil, err
			}
		}
		if hasGrown {
			p.Moved = min(p.Moved, 0) // Other records count as moved now.
		}
		if p.Next != Unread && p.Next < f.starts[id] {
			if p.Missing, err = f.periodBeforeStart(ctx, l, p); err != nil {
				return nil, err
			}
			p.Next = f.starts[id]
		}
		if !isStored || p != stored {
			changed = append(changed, p)
		}
	}
	if !wasRead && slices.ContainsFunc(changed, func(p Position) bool { return p.Next == Unread }) {
		f.Observer.Begins(l.topic)
	}
	return changed, nil
}
