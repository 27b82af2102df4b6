package declared

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

// broker has the logs as far as they are appended, and what transactions have committed.
type broker struct {
	*world
	dice
	retention
	now       int64
	ranToEnd  bool // a run under --until-end has closed windows without waiting for any partition
	faulty    bool
	plan      *planner.Plan
	committed map[stream.Partition]checkpoint.Committed
	results   []written
	letters   []stream.DeadLetter
	totals    map[stream.Partition]engine.Counts
	version   int                                       // of the spec that the plan has
	marks     map[stream.Partition]checkpoint.TopicMark // how often the topic of each partition was created again
	earlier   []written                                 // results from before a topic was created again, which are judged already
	written   map[string]int64                          // the end of the last span in each sink, as it was found when the offsets were lost
	young     map[string]int64                          // the topics that began after their first results when the offsets were lost under shard: partition
	doubted   int64                                     // spans that start by then may be skipped because of a truncated log that is gone
	disturbed bool                                      // a mishap has happened, so records may be read twice or never
	trace     io.Writer                                 // nil if nobody reads it

	seen map[string]int // counts events
	// doubts has, by the first offset that was left of a log, the latest time that a start could expect lost records to have.
	doubts  map[place]int64
	deleted map[stream.Partition][]record // the logs of the topic that was there before
	// isUnwitnessed says that a start has had no commit and no result that could tell of these logs.
	isUnwitnessed map[stream.Partition]bool
	faults        map[faultKey]fault
	figures       *figures
	invariants    *invariants.Monitor
}

func (b *broker) logf(format string, args ...any) {
	if b.trace != nil {
		fmt.Fprintf(b.trace, "%10.2f  %s\n", float64(b.now-epoch)/float64(second), fmt.Sprintf(format, args...))
	}
}

// written is a result, and the offsets that were committed with it.
type written struct {
	stream.Result
	offsets map[stream.Partition]int64
	version int
	fields  []stream.Field // of the session that has written it
}

func (b *broker) end(id stream.Partition) stream.End {
	log := b.logs[id]
	n := int64(sort.Search(len(log), func(i int) bool { return log[i].appended > b.now }))
	return stream.End{Stable: n, High: n, Asked: b.now}
}

func (b *broker) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range ids {
		all[id] = checkpoint.Bounds{Start: b.logStart(id), End: b.end(id)}
	}
	return all, nil
}

// timestamp returns a record's Kafka timestamp, which is the latest time of its rows if it has any.
func (r record) timestamp() int64 {
	if r.rows == nil {
		return r.stamp
	}
	return slices.MaxFunc(r.rows, func(a, b row) int { return cmp.Compare(a.at, b.at) }).at
}

func (b *broker) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	all := map[stream.Partition]checkpoint.TimedOffset{}
	for _, id := range ids {
		log := b.logs[id][:b.end(id).High]
		all[id] = checkpoint.TimedOffset{Offset: int64(len(log)), Time: stream.None}
		for offset := b.logStart(id); offset < int64(len(log)); offset++ {
			if stamp := log[offset].timestamp(); stamp >= t {
				all[id] = checkpoint.TimedOffset{Offset: offset, Time: stamp}
				break
			}
		}
	}
	return all, nil
}

func (b *broker) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	all := map[stream.Partition]int64{}
	for _, id := range ids {
		all[id] = stream.None
		for _, r := range b.logs[id][b.logStart(id):b.end(id).High] {
			all[id] = max(all[id], r.timestamp())
		}
	}
	return all, nil
}

// batch decodes the records in [from, to).
func (b *broker) batch(l *planner.Layout, id stream.Partition, from, to int64) stream.Batch {
	b.addArrays(l, b.logs[id][from:to])
	out := stream.Batch{Partition: id, Next: to, End: b.end(id), Several: b.several, Numbers: make([][]float64, l.Numbers), Texts: make([][][]byte, l.Texts)}
	out.Fields = l.Fields
	for offset := from; offset < to; offset++ {
		rows := b.logs[id][offset].rows
		b.noteFaultsOfRecord(id, offset)
		if rows == nil {
			out.Bad = append(out.Bad, stream.BadRecord{Offset: offset, Reason: "bad", Timestamp: b.logs[id][offset].timestamp()})
		}
		for _, r := range rows {
			out.Offsets, out.Times, out.Schemas = append(out.Offsets, offset), append(out.Times, r.at), append(out.Schemas, 1)
			for _, c := range l.Columns {
				switch {
				case c.Array != nil:
					out.Texts[c.Slot] = append(out.Texts[c.Slot], r.column(c))
				case c.Form == stream.Key:
					out.Texts[c.Slot] = append(out.Texts[c.Slot], stream.AppendKeyNumber(nil, b.field(id, r, c.Path)))
				case c.Form == stream.Number:
					out.Numbers[c.Slot] = append(out.Numbers[c.Slot], b.field(id, r, c.Path))
				default:
					out.Numbers[c.Slot] = append(out.Numbers[c.Slot], 0)
				}
			}
		}
	}
	return out
}

func (b *broker) field(id stream.Partition, r row, name string) float64 {
	switch name {
	case "p":
		return float64(slices.Index(b.ids, id))
	case "id":
		return float64(r.id)
	case "device":
		return float64(b.deviceOf(r))
	case "g":
		return float64(r.group)
	}
	return r.x
}

// spanReader reads the partitions of spans, one at a time and in small portions.
type spanReader struct {
	*broker
	next []int
}

func (b *broker) readSpans(since int64) *spanReader {
	r := &spanReader{b, make([]int, len(b.spans))}
	for i, log := range b.spans {
		for r.next[i] < len(log) && log[r.next[i]].appended <= b.now && log[r.next[i]].stamp < since {
			r.next[i]++
		}
	}
	return r
}

func (r *spanReader) more(i int) bool {
	return r.next[i] < len(r.spans[i]) && r.spans[i][r.next[i]].appended <= r.now
}

func (r *spanReader) read() (news spans.News, now int64, _ error) {
	i := r.IntN(len(r.spans))
	for n := r.IntN(4); n > 0 && r.more(i); n-- {
		d := r.spans[i][r.next[i]]
		kept := []stream.GroupValue{stream.AppendKeyInteger(nil, d.name)}
		span := &stream.Span{Start: d.start, End: d.end, Kept: kept, Key: string(stream.GroupKey(kept))}
		news.Declared = append(news.Declared, spans.Declared{Partition: int32(i), Offset: int64(r.next[i]), Stamp: d.stamp, Span: span})
		r.next[i]++
	}
	if !r.more(0) && !r.more(len(r.spans)-1) && r.oneIn(2) {
		news.Mark = r.now
	}
	return news, r.now, nil
}

// session is the client of one worker.
type session struct {
	*broker
	worker     *engine.Worker
	layout     *planner.Layout
	origin     checkpoint.Origin
	owned      []stream.Partition
	events     []engine.Event
	generation int64
	reader     *spanReader
	ledger     *spans.Ledger // for the next poll
	after      int64
	next       map[stream.Partition]int64
	reading    map[stream.Partition]bool
	stalled    map[stream.Partition]int64 // until when fetches bring nothing
	firstRead  map[stream.Partition]int64 // where reading began, until the session commits the partition
}

var errKilled = errors.New("killed")

func (b *broker) newSession(untilEnd bool) *session {
	s := &session{
		broker: b, origin: checkpoint.Origin{Now: b.now, UntilEnd: untilEnd, Stops: map[stream.Partition]int64{}}, after: 1 << 62,
		next: map[stream.Partition]int64{}, reading: map[stream.Partition]bool{}, stalled: map[stream.Partition]int64{},
	}
	s.firstRead = map[stream.Partition]int64{}
	s.origin.Start = b.plan.Spec.Start
	s.origin.Written = b.written
	s.origin.RecreatedEarlier = b.young
	s.origin.Present = map[stream.Partition]bool{}
	for _, id := range b.ids {
		s.origin.Stops[id] = b.end(id).Stable
		s.origin.Present[id] = true
	}
	s.layout = b.plan.NewLayout(0)
	s.worker = engine.NewWorker(b.plan, s, false)
	if untilEnd && b.hasDefaultWait {
		s.worker.ScanFirst()
	}
	return s
}

// assign gives the session these partitions, and takes its others away.
func (s *session) assign(owned []stream.Partition) error {
	added, counts := slices.DeleteFunc(slices.Clone(owned), func(id stream.Partition) bool { return slices.Contains(s.owned, id) }), map[string]int32{}
	for _, id := range s.ids {
		counts[id.Topic]++
		s.reading[id] = s.reading[id] && slices.Contains(owned, id)
	}
	s.owned, s.events, s.generation = owned, append(s.events, engine.Synced{Owned: owned, Counts: counts}), s.generation+1
	if len(added) == 0 {
		return nil
	}
	positions, err := s.plan.Locate(added, s.commits(), s.origin, s.searchable())
	if err != nil {
		return err
	}
	plan := s.plan
	s.after = min(s.after, checkpoint.SpansAfter(positions))
	s.reader = s.readSpans(plan.Spans.Since(s.after))
	s.ledger, _ = spans.ReadAll(plan.Spans.Rules, len(s.spans), s.after, s.reader.read)
	err = plan.LookBack(positions, s.ledger, s.origin, s.searchable())
	s.logf("a worker is assigned %v", added)
	trace.Positions(s.trace, positions)
	if err == nil {
		s.invariants.CheckPositions(positions)
	}
	for _, pos := range positions {
		s.next[pos.Partition] = pos.First()
		s.firstRead[pos.Partition] = pos.First()
		s.noteSearch(pos)
		s.noteDoubt(pos.Partition)
		s.noteWitnesses(pos.Partition)
		s.noteFaultsOfStart(pos.Partition)
	}
	s.events = append(s.events, engine.Assigned{Positions: positions})
	return err
}

// step runs one step of the worker, and checks its invariants unless the step has failed.
func (s *session) step() error {
	if err := s.worker.Step(); err != nil {
		return err
	}
	s.invariants.CheckWorker(s.worker)
	s.attendWaiting()
	return nil
}

func (s *session) Poll(r engine.Request) (engine.Fetch, error) {
	f := engine.Fetch{Now: s.now, Generation: s.generation, Events: s.events, Ends: map[stream.Partition]stream.End{}}
	if s.ledger == nil && s.reader != nil {
		s.after = r.CommittedThrough
	}
	if s.reader != nil && !s.origin.UntilEnd && s.oneIn(2) {
		f.Spans, _, _ = s.reader.read()
	}
	s.follow(r)
	f.Spans.Ledger, s.ledger, s.events = s.ledger, nil, nil
	for _, id := range r.Ends {
		f.Ends[id] = s.end(id)
	}
	for _, id := range s.owned {
		if s.faulty && s.oneIn(200) {
			s.stalled[id] = s.now + s.upTo(20*second)
		}
		if to := min(s.next[id]+1+s.Int64N(12), s.end(id).High); s.reading[id] && to > s.next[id] && s.now >= s.stalled[id] && !s.oneIn(3) {
			f.Batches, s.next[id] = append(f.Batches, s.batch(s.layout, id, s.next[id], to)), to
		}
	}
	return f, nil
}

// follow does what a request asks. One from before an assignment is not about the partitions that this brings.
func (s *session) follow(r engine.Request) {
	current := func(id stream.Partition) bool {
		return slices.Contains(s.owned, id) && !slices.ContainsFunc(s.events, func(e engine.Event) bool {
			a, _ := e.(engine.Assigned)
			return slices.ContainsFunc(a.Positions, func(pos checkpoint.Position) bool { return pos.Partition == id })
		})
	}
	for _, id := range r.Resume {
		s.reading[id] = current(id)
	}
	for _, o := range r.Again {
		if current(o.Partition) {
			s.reading[o.Partition], s.next[o.Partition] = true, o.At
		}
	}
	for _, id := range r.Pause {
		s.reading[id] = false
	}
}

func (s *session) Commit(c *engine.Commit) (bool, error) {
	s.logf("a worker tries a commit")
	trace.Commit(s.trace, c)
	s.invariants.CheckCommit(c)
	switch {
	case c.Generation != s.generation, s.faulty && s.oneIn(12):
		return false, nil
	case s.faulty && s.oneIn(20):
		return false, errKilled
	}
	for _, o := range c.Offsets {
		s.logWarnings(o)
		if o.At < s.offsetOf(o.Partition) {
			return false, fmt.Errorf("the offset of %v goes back to %d", o.Partition, o.At)
		}
		delete(s.firstRead, o.Partition)
		s.committed[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata, Topic: 1 + s.marks[o.Partition]}
	}
	offsets := map[stream.Partition]int64{}
	for _, id := range s.ids {
		offsets[id] = s.offsetOf(id)
	}
	for _, r := range c.Results {
		if err := s.checkCauses(&r); err != nil {
			return false, err
		}
		s.results = append(s.results, written{r.Clone(), offsets, s.version, s.layout.Fields})
	}
	s.letters = append(s.letters, c.DeadLetters...)
	s.logf("it has committed")
	return true, nil
}

// logWarnings writes the warnings of a checkpoint to the trace.
func (b *broker) logWarnings(o engine.Offset) {
	if b.trace == nil {
		return
	}
	k, _ := checkpoint.DecodeCheckpoint(o.Metadata, o.At) // A worker has just encoded it.
	ranges, _ := k.Warned()
	for _, r := range ranges {
		b.logf("%v at %d stores %v from %d to %d", o.Partition, o.At, r.Warning, r.From, r.To)
	}
}

// close adds up what the worker has counted.
func (s *session) close() {
	for id, c := range s.worker.Totals() {
		sum := s.totals[id]
		sum.Add(c)
		s.totals[id] = sum
	}
}
