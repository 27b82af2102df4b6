package checkpoint

import (
	"maps"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file gives the positions of partitions without a commit.

// locateUncommitted gives the positions of those partitions of a shard that have no commit. What the
// other partitions have committed counts first, then what the sink has, then the start that the
// spec asks for.
func (p Rules) locateUncommitted(shard string, ids []stream.Partition, closed map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log) ([]Position, error) {
	c, joins := closed[shard]
	if joins {
		return p.join(ids, c, bounds, o, log)
	}
	if end := p.writtenThrough(o, ids[0]); end != stream.None {
		return p.resumeFromSink(ids, end, bounds, o, log)
	}
	return p.startNewShard(ids, bounds, o, log)
}

// join gives the positions of partitions without a commit in a shard that has commits. No window is skipped
// because retention has removed records of these partitions: records of the others have been counted in it
// already. The positions say which windows that is.
func (p Rules) join(ids []stream.Partition, closed int64, bounds map[stream.Partition]Bounds, o Origin, log Log) ([]Position, error) {
	ps, err := p.joiningPositions(ids, closed, bounds, log)
	if err != nil {
		return nil, err
	}
	at := map[stream.Partition]int64{}
	for _, pos := range ps {
		at[pos.Partition] = pos.Offset
	}
	lacking, err := p.incompleteThrough(p.gapsBefore(ids, at, stream.None, o), bounds, o, log)
	for i := range ps {
		if lacking > closed {
			ps[i].Partial = lacking
		}
	}
	return ps, err
}

// joiningPositions makes partitions that join begin with their oldest record, so that each record is counted, as late if
// its windows are written. If a topic with a long history joins, with more than max_replay records of such
// windows, they begin with the first record that an open window needs.
func (p Rules) joiningPositions(ids []stream.Partition, closed int64, bounds map[stream.Partition]Bounds, log Log) ([]Position, error) {
	first := startOffsets(ids, bounds)
	if closed == stream.None {
		return p.newPositions(ids, first, closed, stream.None), nil
	}
	open, err := p.searchEventTime(ids, p.Undecided(closed), bounds, log)
	if err != nil {
		return nil, err
	}
	late := int64(0)
	for _, id := range ids {
		if p.hasTimeField(id) { // its timestamps may say nothing, so as much is read as max_replay allows
			open[id] = max(first[id], min(open[id], bounds[id].End.High-p.MaxReplay/int64(len(ids))))
		}
		late += open[id] - first[id]
	}
	if late <= p.MaxReplay {
		return p.newPositions(ids, first, closed, stream.None), nil
	}
	ps := p.newPositions(ids, open, closed, stream.None)
	for i, id := range ids {
		ps[i].Unread = open[id] - first[id]
	}
	return ps, nil
}

// startNewShard gives the positions of a shard without a commit. Partitions that were there at
// the start begin where the spec says, and later ones with their first record. Committed-through is
// the end of the last window that may lack records because of that.
func (p Rules) startNewShard(ids []stream.Partition, bounds map[stream.Partition]Bounds, o Origin, log Log) ([]Position, error) {
	var present, since []stream.Partition
	for _, id := range ids {
		if o.Present[id] {
			present = append(present, id)
		} else {
			since = append(since, id)
		}
	}
	at, skipped, err := p.offsetsAtStart(present, o.Start, bounds, o, log)
	if err != nil {
		return nil, err
	}
	maps.Copy(at, startOffsets(since, bounds))
	t, hasTime := startTime(o.Start, o.Now)
	wanted := int64(stream.None)
	if hasTime && len(present) > 0 {
		wanted = p.kind().firstNeeded(t)
	} else {
		t = stream.None
	}
	gaps := p.gapsBefore(ids, at, wanted, o)
	latest := o.Start.Kind == spec.StartLatest && len(present) > 0
	for i := range gaps {
		gaps[i].unsearched = latest
	}
	if err := p.noteRecreated(gaps, bounds, o, log); err != nil {
		return nil, err
	}
	cut, err := p.incompleteThrough(gaps, bounds, o, log)
	if err != nil {
		return nil, err
	}
	unasked := cut > skipped && !latest
	skipped = max(skipped, cut)
	ps := p.newPositions(ids, at, skipped, skipped)
	for i := range ps {
		if unasked {
			ps[i].Incomplete = cut
		}
	}
	p.kind().start(ps, t, cut)
	return ps, nil
}

// startTime is the time at which a start lies, if it has one.
func startTime(start spec.Start, now int64) (t int64, ok bool) {
	if start.Kind == spec.StartAgo {
		return now - int64(start.Ago), true
	}
	return start.Time.UnixNano(), start.Kind == spec.StartTime
}

// newPositions makes the positions of partitions without a commit.
func (p Rules) newPositions(ids []stream.Partition, at map[stream.Partition]int64, closed, skipped int64) []Position {
	ps := make([]Position, len(ids))
	for i, id := range ids {
		ps[i] = Position{Partition: id, Offset: at[id], Epoch: -1, Checkpoint: Checkpoint{
			Fingerprint: p.Fingerprint, Replay: at[id],
			Largest: stream.None, Closed: closed, Skipped: skipped, Forgotten: stream.None,
		}, Incomplete: stream.None}
	}
	return ps
}

// offsetsAtStart gives the offsets where partitions begin for a start. If that is a time, it also gives the end of
// the last window that starts before it.
func (p Rules) offsetsAtStart(ids []stream.Partition, start spec.Start, bounds map[stream.Partition]Bounds, o Origin, log Log) (at map[stream.Partition]int64, skipped int64, err error) {
	if t, ok := startTime(start, o.Now); ok && len(ids) > 0 {
		at, err = p.searchStart(ids, p.kind().firstNeeded(t), bounds, log)
		return at, p.Lacking(t), err
	}
	if at = startOffsets(ids, bounds); start.Kind == spec.StartLatest {
		for _, id := range ids {
			at[id] = bounds[id].End.High
		}
	}
	return at, stream.None, nil
}
