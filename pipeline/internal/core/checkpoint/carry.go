package checkpoint

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the carry of a shard. Each checkpoint points to the carry at its own committed-through
// time. The commits of a shard can be split, so the one with the latest of these times counts.

// CarryMark identifies all in a spec that decides what a series is, and which sample is its last one
// before a window. Arguments are not part of it: each has its own column. If it differs, the Identity decides.
type CarryMark uint32

// carriedAspects are the aspects of a CarryMark.
var carriedAspects = []string{
	specfields.HashWhere, specfields.HashDerive, specfields.HashMap, specfields.HashFields,
	specfields.HashTime, specfields.HashGroups, specfields.HashWindow,
}

// MarkOfCarry returns the CarryMark of a spec.
func MarkOfCarry(p spec.Pipeline) CarryMark {
	p.Window.Empty, p.MaxGap = false, 0
	h := fnv.New32a()
	for _, a := range aspects {
		if slices.Contains(carriedAspects, a.name) {
			h.Write(append([]byte(a.text(p)), 0))
		}
	}
	return CarryMark(max(h.Sum32(), 1))
}

// CarrySection returns the content of SectionCarry. first is carry.Table.First, which a backfill needs too.
func CarrySection(mark CarryMark, p state.Pointer, first int64) string {
	b := p.Append(binary.BigEndian.AppendUint32(nil, uint32(mark)))
	if first != stream.None {
		b = binary.BigEndian.AppendUint64(b, uint64(first))
	}
	return string(b)
}

// FirstSample returns the time from which on the shard has seen all samples of counters. It is None if there was no
// sample, or if no result depends on that.
func (c *Checkpoint) FirstSample() int64 {
	const at = wordSize + state.PointerSize
	if b := []byte(c.Sections[SectionCarry]); len(b) >= at+8 {
		return int64(binary.BigEndian.Uint64(b[at:]))
	}
	return stream.None
}

// CarryAfter returns a carry without samples, for windows that follow closed. first is as in FirstSample.
func CarryAfter(closed, first int64) *Carry {
	c := &Carry{Closed: closed, Table: carry.New()}
	c.begin(first)
	return c
}

func (c *Carry) begin(first int64) {
	c.Table.Begin(first)
	c.Table.Keep()
}

// Carried returns what a checkpoint says about its carry. The mark is 0 if its spec has none.
func (c *Checkpoint) Carried() (CarryMark, state.Pointer) {
	b := []byte(c.Sections[SectionCarry])
	if len(b) < wordSize {
		return 0, state.Pointer{}
	}
	return CarryMark(binary.BigEndian.Uint32(b)), state.PointerOf(b[wordSize:])
}

// CarryRules are what Locate has to know about the carry of a plan. They are zero if it has none.
type CarryRules struct {
	Mark CarryMark
	// Continues gives the plan's columns that continue a stored one, whose version may have taken other fields, and may
	// have had its sources at other positions.
	Continues func(stored carry.Column, otherFields bool, moves Moves) []carry.Continuation
	// Baselines gives the results whose arguments have no samples in a table.
	Baselines func(*carry.Table) []string
}

// Carry is where the series of a shard continue. Its positions share it.
type Carry struct {
	Closed    int64 // the committed-through time at which the table is right
	Table     *carry.Table
	Chain     state.Chain
	Rewrite   bool   // the next commit needs a new base
	Baselines string // why series begin with baselines although the shard has written windows; else ""

	change       Difference   // from the version that stored it
	moves        Moves        // of the sources since then
	staleColumns []carry.Name // columns that do not continue (Lacks.Columns)
	firstSample  int64        // FirstSample of its checkpoint; if columns are stale, the time from which on they are not
}

// Why series begin with baselines.
const (
	otherSeries    = "the spec has changed"
	windowsSkipped = "windows are skipped"
	noCommits      = "the group has no offsets"
	lostCarry      = "the state topic has lost their last samples"
)

// locateCarry gives positions the carry of their shards.
func (p Rules) locateCarry(positions []Position, committed map[stream.Partition]Committed, o Origin, log Log) error {
	if p.Carry.Mark == 0 {
		return nil
	}
	loader, loads := log.(state.Loader)
	if !loads {
		return p.checkCarry(committed, o)
	}
	last, byShard := p.lastCheckpoints(committed), map[string]*Carry{}
	changes, moves := p.carryChanges(committed, last), p.carryMoves(committed, last)
	for i := range positions {
		pos, shard := &positions[i], p.Shard(positions[i].Partition)
		if byShard[shard] == nil {
			byShard[shard] = p.carryOf(last[shard], changes[shard], pos, o.KeepOpen)
			byShard[shard].moves = moves[shard]
		}
		if pos.Carry = byShard[shard]; last[shard] != nil && pos.Checkpoint.Closed > pos.Carry.Closed && !pos.keptStart {
			*pos.Carry = Carry{Closed: pos.Checkpoint.Closed, Table: carry.New(), Baselines: windowsSkipped}
		}
		for _, name := range pos.Lacks.Columns {
			if pos.Lacks.Through > pos.Carry.Closed && !slices.Contains(pos.Carry.staleColumns, name) {
				pos.Carry.staleColumns = append(pos.Carry.staleColumns, name)
			}
			if pos.Lacks.Through > pos.Carry.Closed {
				pos.Carry.firstSample = max(pos.Carry.firstSample, pos.Lacks.Through)
			}
		}
	}
	return p.loadCarries(byShard, o.AcceptOffsets, loader)
}

// checkCarry finds, without loading it, a carry that lies beyond the end of the state topic.
func (p Rules) checkCarry(committed map[stream.Partition]Committed, o Origin) error {
	if o.State == nil || o.AcceptOffsets {
		return nil
	}
	last := p.lastCheckpoints(committed)
	changes := p.carryChanges(committed, last)
	for _, shard := range slices.Sorted(maps.Keys(last)) {
		if _, pointer := last[shard].Carried(); changes[shard].KeepsSeries(o.KeepOpen) && !pointer.IsZero() && pointer.First >= o.State.End {
			return carryGone(shard)
		}
	}
	return nil
}

func carryGone(shard string) error {
	return stream.Stopf("shard %s: the last samples of its series are gone from the state topic, damaged, or written by a later release; "+
		"use --accept-offsets once to continue without them: the next sample of each series is then a baseline, "+
		"and the growth before it is in no window", shard)
}

// lastCheckpoints returns the checkpoint with the latest carry of each shard that has commits.
func (p Rules) lastCheckpoints(committed map[stream.Partition]Committed) map[string]*Checkpoint {
	last := map[string]*Checkpoint{}
	for _, id := range slices.SortedFunc(maps.Keys(committed), stream.Partition.Compare) {
		k, err := DecodeCheckpoint(committed[id].Metadata, committed[id].Offset)
		if have := last[p.Shard(id)]; err == nil && committed[id].Offset >= 0 && (have == nil || laterCarry(&k, have)) {
			last[p.Shard(id)] = &k
		}
	}
	return last
}

// carryChanges returns, by shard, the change from the version that stored its last carry. The sources of a shard
// share it, so the largest of their changes counts.
func (p Rules) carryChanges(committed map[stream.Partition]Committed, last map[string]*Checkpoint) map[string]Difference {
	changes := map[string]Difference{}
	for id, c := range committed {
		shard := p.Shard(id)
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || last[shard] == nil {
			continue
		}
		stored, _ := last[shard].Carried()
		// The mark does not cover topics. So under the same mark, a topic can be in a source with other settings now.
		topics := k.Settings.topicsHash()
		mayHaveMoved := p.Sources.several() && k.Identity() != (Identity{}) && topics == last[shard].Settings.topicsHash() && topics != p.Settings.topicsHash()
		switch mark, _ := k.Carried(); {
		case stored == p.Carry.Mark && !mayHaveMoved || mark != stored:
		case stored == 0:
			changes[shard] = OtherFrame
		default:
			changes[shard] = max(changes[shard], p.changeFrom(id, &k))
		}
	}
	return changes
}

// laterCarry reports whether a has a later carry than b. At the same committed-through time, one may
// have been written again.
func laterCarry(a, b *Checkpoint) bool {
	_, of := a.Carried()
	_, other := b.Carried()
	return cmp.Or(cmp.Compare(a.Closed, b.Closed), cmp.Compare(of.Written, other.Written)) > 0
}

// carryOf returns the carry that a shard's last checkpoint points to, without its samples.
func (p Rules) carryOf(last *Checkpoint, change Difference, pos *Position, keep bool) *Carry {
	c := &Carry{Closed: stream.None, Table: carry.New(), firstSample: stream.None}
	if last == nil {
		if pos.Takeover != nil {
			c.Baselines = noCommits
		} else if pos.missesRecords {
			c.Baselines = windowsSkipped
		}
		return c
	}
	mark, pointer := last.Carried()
	if c.Closed = last.Closed; change.KeepsSeries(keep) {
		c.Chain.Pointer, c.change, c.Rewrite = pointer, change, mark != p.Carry.Mark && !pointer.IsZero()
		c.firstSample = last.FirstSample()
	} else if c.Closed != stream.None {
		c.Baselines = otherSeries
	}
	return c
}

// loadCarries reads the samples of all shards at once. No replay could replace them.
func (p Rules) loadCarries(byShard map[string]*Carry, accept bool, from state.Loader) error {
	maps.DeleteFunc(byShard, func(_ string, c *Carry) bool { return c.Chain.IsZero() })
	if len(byShard) == 0 {
		return nil
	}
	shards, wanted := slices.Sorted(maps.Keys(byShard)), []state.Pointer(nil)
	for _, shard := range shards {
		wanted = append(wanted, byShard[shard].Chain.Pointer)
	}
	found, err := from.Load(wanted)
	if err != nil {
		return err
	}
	for i, shard := range shards {
		c, links := byShard[shard], found[wanted[i]]
		continues := func(stored carry.Column) []carry.Continuation {
			return slices.DeleteFunc(p.Carry.Continues(stored, c.change >= OtherFields, c.moves), func(own carry.Continuation) bool { return slices.Contains(c.staleColumns, own.Name) })
		}
		switch table, whole, err := carry.Load(links, continues); {
		case links != nil && err == nil:
			c.Table, c.Chain, c.Rewrite = table, state.Resume(wanted[i], links), c.Rewrite || !whole
			if c.staleColumns != nil || c.change < OtherFields && p.Carry.Baselines(table) == nil { // else old counters would pass for new ones
				c.begin(c.firstSample)
			}
		case accept:
			c.Rewrite, c.Baselines = true, lostCarry
		default:
			return carryGone(shard)
		}
	}
	return nil
}
