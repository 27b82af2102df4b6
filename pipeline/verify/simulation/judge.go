package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// judge checks what becomes visible. It goes through each transaction when it is
// committed, and computes from the logs alone what the transaction had to contain. The
// fate of an offset depends on the transaction that passes it: a record is late if the
// shard's committed-through covered it before that transaction.
type judge struct {
	w          *world
	s          *script    // the spec by which it judges
	scripts    [2]*script // before and after a rollout
	prints     [2]string
	ledgers    []*shardModel
	results    int
	violations []string
	placements map[*entry]placement   // of the records that have counted (truth.go)
	lineages   map[snapshotID]lineage // of the snapshots that commits have pointed to (expect.go)

	// settings is the spec of the process whose commit is being judged. It has to be asked for late, on_error and
	// updates, because s stands for all specs with one fingerprint, and these may differ in them.
	settings *spec.Pipeline
	// readings are those of the same process.
	readings map[stream.Partition]readings
}

// shardModel is the judge's model of one shard.
type shardModel struct {
	script   *script // with the spec that made the last commit
	sink     string
	only     *stream.Partition // its only partition, if each partition is a shard
	books    []*partitionModel
	closed   int64 // committed-through
	covered  int64 // each record with an earlier event time is in at least one decided window, if it is in any
	skipped  int64 // windows that end by then lack records from before the start
	written  int64 // windows that end by then were written before others were skipped, or before the offsets were lost
	at       int64 // time of the last commit
	left     int64 // how long before at the worker may have decided what the last commit left over: at the earliest, at the commit before it; 0: it left nothing
	idled    bool  // committed-through last rose because of silence alone
	silent   int64 // the largest committed-through that rose because of silence alone
	searched int64 // windows that end by then were decided when a filter of duplicates last had to search for its start
	windows  []*window
	history  history
	visible  map[kept]bool             // windows and groups that were emitted
	tried    *script                   // with the spec that is to take over
	seen     map[stream.Partition]bool // partitions that were taken up for tried
	follows  bool                      // the group has lost the shard's offsets, so its sink tells how far it had come

	eras []era // the windows that were written with other topics, rows, groups or sizes than the latest ones

	lapsedBefore int64 // some spec was free to drop the series whose last sample has an earlier event time; 0: none
}

// era is the windows that end after those of the era before, and by some time.
type era struct {
	through int64
	script  *script // that wrote them; nil if they have records of a topic that is gone
}

// otherBasis returns the end of the last window with other topics, rows, groups or sizes than the latest, or none.
func (l *shardModel) otherBasis() int64 {
	if len(l.eras) == 0 {
		return none
	}
	return l.eras[len(l.eras)-1].through
}

// partitionModel is the judge's model of one partition.
type partitionModel struct {
	*source
	index     int
	begun     bool        // a commit has included it, or the one that is being judged does
	committed bool        // the group had an offset of it before the commit that is being judged
	first     int64       // where reading began
	later     int64       // the records from this offset on have arrived since the shard continues after its sink
	replaced  bool        // its topic was made anew, and the group has an offset of the old one
	carry     storedCarry // only if a spec may take over in parts
	done      int64
	replay    int64 // how many offsets its last commit asks a restart to read again
	largest   int64
	claimed   int64                     // the largest event time that the commit which is judged states
	delay     int64                     // the usual delay of records, as commits state it
	raised    []int64                   // offsets of the records that raised largest
	refused   []int64                   // refused for their time, schema or group, and possibly read again
	groups    map[int64]map[string]bool // groups that max_groups admitted, by the start of their pane

	lastScript  *script // with the spec that made the last commit of this partition; nil if there is none
	lastLargest int64   // the largest event time as of that commit

	takeover   *checkpoint.Takeover // that of the position by which its open windows were last rebuilt
	keptBefore int64                // the offset before which they have kept the rows of an earlier spec, or 0

	lineage     lineage // of the snapshot that its open windows continue, or nil
	outlivesLog bool    // the log has lost records of these windows

	beginning beginning // since its last commit

	lostOriginals bool // under sessions: the next replay counts records that were duplicates when they were committed
}

func newJudge(w *world) *judge { return judgeOf(w, w.scripts) }

func judgeOf(w *world, scripts [2]*script) *judge {
	j := &judge{w: w, s: scripts[0], scripts: scripts, placements: map[*entry]placement{}, lineages: map[snapshotID]lineage{}}
	for _, src := range inOrder(w.script.sources) {
		l := j.ledger(src.id)
		l.books = append(l.books, &partitionModel{source: src, index: len(l.books), largest: none, groups: map[int64]map[string]bool{}})
	}
	return j
}

// inOrder sorts sources by topic and number. The functions first and last depend on this
// order.
func inOrder(sources []*source) []*source {
	return slices.SortedFunc(slices.Values(sources), func(a, b *source) int {
		return cmp.Or(strings.Compare(a.id.Topic, b.id.Topic), cmp.Compare(a.id.ID, b.id.ID))
	})
}

// ledger returns the model of the shard that a partition belongs to.
func (j *judge) ledger(id stream.Partition) *shardModel {
	sink := j.s.sink(id.Topic)
	apart := j.s.spec.Shard == spec.ShardPartition
	for _, l := range j.ledgers {
		if l.sink == sink && (!apart || *l.only == id) {
			return l
		}
	}
	l := &shardModel{script: j.s, sink: sink, closed: none, covered: none, skipped: none, written: none, searched: none, silent: none, visible: map[kept]bool{}, history: history{}}
	if apart {
		l.only = &id
	}
	j.ledgers = append(j.ledgers, l)
	return l
}

// name returns how results have to name the shard. That is "" unless each partition is a shard.
func (l *shardModel) name() string {
	if l.only == nil {
		return ""
	}
	return fmt.Sprintf("%s/%d", l.only.Topic, l.only.ID)
}

func (l *shardModel) book(id stream.Partition) *partitionModel {
	for _, b := range l.books {
		if b.id == id {
			return b
		}
	}
	return nil
}

func (j *judge) violate(format string, args ...any) {
	if j.w.forgets != 0 {
		return // later decisions depend on which process had read the schema
	}
	if j = j.w.judge; len(j.violations) < 5 {
		j.violations = append(j.violations, fmt.Sprintf("%s: ", j.w.clockTime(j.w.now))+fmt.Sprintf(format, args...))
		j.w.logf("VIOLATION %s", j.violations[len(j.violations)-1])
	}
}

// commit judges a committed transaction. It returns the fates of the offsets that the
// transaction passed.
func (j *judge) commit(s *session, c *engine.Commit) map[stream.Partition]engine.Counts {
	j.settings = &j.w.scripts[s.version].spec
	counts := map[stream.Partition]engine.Counts{}
	letters := letterBox{letters: slices.Clone(c.DeadLetters), shared: len(s.plan.Spec.Rollups) > 0}
	if len(c.Offsets) == 0 {
		j.violate("a commit without offsets")
	}
	results := 0
	for _, l := range j.ledgers {
		e := j.shareOf(l, c)
		results += len(e.results)
		if len(e.offsets) == 0 {
			if len(e.results) > 0 {
				j.violate("%s: results without offsets", l.sink)
			}
			continue
		}
		j.enter(s, l, e, &letters, counts)
		full := j.s.language.results > 0 && len(c.Results)+c.LeftOut.Results >= j.s.language.results
		inPart := j.s.offsets > 0 && len(e.offsets) < len(l.books)
		if l.at, l.left = j.w.now, l.left+j.s.lag+j.w.now-l.at; !full && !inPart {
			l.left = 0
		}
	}
	if n := len(letters.letters); n > 0 {
		j.violate("%d dead letters that should not be: %v", n, letters.letters)
	}
	if results != len(c.Results) {
		j.violate("%d results of no shard, or of several", len(c.Results)-results)
	}
	j.results += len(c.Results)
	return counts
}

// share is the part of a transaction that belongs to one shard.
type share struct {
	offsets []engine.Offset
	results []stream.Result
}

func (j *judge) shareOf(l *shardModel, c *engine.Commit) (p share) {
	for _, o := range c.Offsets {
		if l.book(o.Partition) != nil {
			p.offsets = append(p.offsets, o)
		}
	}
	for _, r := range c.Results {
		if r.Sink == l.sink && r.Shard == l.name() {
			p.results = append(p.results, r)
		}
	}
	return p
}

// enter judges a transaction's share of one shard.
func (j *judge) enter(s *session, l *shardModel, e share, letters *letterBox, counts map[stream.Partition]engine.Counts) {
	j.s = s.script
	before, begun, wasClosed := l.script, l.begun(), l.closed
	for _, b := range l.books {
		b.committed = b.begun || b.replaced
	}
	closed := j.heads(s, l, e.offsets)
	l.script = s.script
	if !begun && before != s.script {
		j.forgetHistory(l, before) // the carry outlasts the topics of its shard
	}
	if j.skipLacking(s, l); begun && before != s.script {
		j.takeOver(s, l, before, e.offsets)
	} else {
		j.takeOverRest(s, l)
		j.replayKeptRows(s, l)
	}
	if loaded := s.carries[l]; loaded != nil && l.closed == wasClosed {
		l.history = loaded
	}
	delete(s.carries, l)
	s.dropLapsed(l)
	for _, o := range e.offsets {
		b := l.book(o.Partition)
		if o.At < b.done {
			j.violate("V5: %v: the committed offset went back from %d to %d", o.Partition, b.done, o.At)
			return
		}
		m, _ := readMetadata(o.Metadata, o.At)
		b.claimed = m.largest
		counts[o.Partition] = j.read(l, b, o.At, letters)
		j.acceptMixedBeginning(l, b)
	}
	for _, o := range e.offsets {
		m, _ := readMetadata(o.Metadata, o.At)
		b := l.book(o.Partition)
		if pos := s.taken[o.Partition]; pos.Committed && pos.Takeover == nil && o.At == pos.Offset && b.delay != m.delay {
			j.violate("%v: usual delay %d s, should be %d s", o.Partition, m.delay/sec, b.delay/sec)
		}
		j.acceptLargest(l, b, m.largest)
		if b.delay = m.delay; m.largest != b.largest {
			j.violate("%v: largest event time %s, should be %s", o.Partition, j.w.clockTime(m.largest), j.w.clockTime(b.largest))
		}
		b.lastScript = s.script
		b.lastLargest = b.largest
	}
	j.followSnapshots(s, l, e.offsets)
	j.checkClosed(s, l, closed)
	j.emit(l, e.results, closed)
	j.noteLapsed(l)
	j.checkMaxReplay(l, e.offsets)
	for _, o := range e.offsets {
		j.checkReplay(l, o)
		j.checkStoredWarnings(o)
		if j.w.script.takesOverInParts() {
			l.storeCarry(l.book(o.Partition), o.Metadata, o.At)
		}
	}
}

// beginning is what a partition has read since it last had no event time.
type beginning struct{ hasBegun, hasLateRow bool }

// note is called for each record, with the partition's largest event time before it.
func (g *beginning) note(largest int64, isLate bool) {
	g.hasBegun = g.hasBegun || largest == none
	g.hasLateRow = g.hasLateRow || g.hasBegun && isLate
}

// acceptMixedBeginning takes the largest event time that a commit states, if the partition has had only records of final
// windows, and some but not all of them were late. Skipped ones give it an event time and late ones do not, so the outcome
// depends on how they were batched.
func (j *judge) acceptMixedBeginning(l *shardModel, b *partitionModel) {
	isMixed := b.beginning.hasLateRow && b.largest != none
	b.beginning = beginning{}
	if !isMixed || j.s.pane(max(b.largest, b.claimed))+j.size() > l.closed {
		return
	}
	b.largest = b.claimed
	if b.claimed == none {
		b.raised = nil
	}
}

// heads reads a shard's committed-through from the metadata of a transaction. If the shard begins, its committed-through
// is first set to that of its start.
func (j *judge) heads(s *session, l *shardModel, offsets []engine.Offset) int64 {
	closed := none
	for i, o := range offsets {
		m, err := readMetadata(o.Metadata, o.At)
		if err != nil {
			j.violate("%v: metadata %q: %v", o.Partition, o.Metadata, err)
		}
		if i > 0 && m.closed != closed {
			j.violate("%v: committed-through %s, of another partition of the shard %s", o.Partition, j.w.clockTime(m.closed), j.w.clockTime(closed))
		}
		closed = m.closed
		j.checkPrint(s, o.Partition, m.print)
		b := l.book(o.Partition)
		if !b.begun {
			pos := s.taken[o.Partition]
			b.begun, b.done = true, pos.Offset
			b.first, b.later = pos.Offset, l.arrivals(pos)
			j.w.noteBirth(b.source)
			l.skipped = max(l.skipped, pos.Checkpoint.Skipped)
			l.closed = max(l.closed, finalAtStart(pos))
			l.covered = max(l.covered, finalAtStart(pos))
			// If the offsets are split over commits, the first committed-through can be the start of a partition that follows.
			if slices.ContainsFunc(l.books, func(o *partitionModel) bool {
				start, taken := s.taken[o.id]
				return taken && !o.begun && finalAtStart(start) == closed
			}) {
				l.closed, l.covered = max(l.closed, closed), max(l.covered, closed)
			}
		}
	}
	if closed < l.closed {
		j.violate("V5: %s: committed-through went back from %s to %s", l.sink, j.w.clockTime(l.closed), j.w.clockTime(closed))
	}
	return closed
}

// finalAtStart returns the end of the last skipped window of a new position, leaving aside those of a lead-in.
func finalAtStart(pos checkpoint.Position) int64 {
	return min(pos.Checkpoint.Skipped, pos.Checkpoint.CommittedThrough)
}

// read judges the offsets that a commit passes.
func (j *judge) read(l *shardModel, b *partitionModel, to int64, letters *letterBox) (n engine.Counts) {
	if to > int64(len(b.entries)) {
		j.violate("%v: committed offset %d is beyond the log", b.id, to)
		return n
	}
	for ; b.done < to; b.done++ {
		j.offset(l, b, &b.entries[b.done], letters, &n)
	}
	return n
}

// offset judges one offset.
func (j *judge) offset(l *shardModel, b *partitionModel, e *entry, letters *letterBox, n *engine.Counts) {
	o := b.done
	switch {
	case e.what == control || e.what == aborted:
		j.w.reached[controlRecord]++
		n.Other++
		return
	case e.what != garbage && j.filteredAhead(b, e):
		j.w.reached[filteredFuture]++
		n.Filtered++
		return
	case e.what == garbage || j.refused(b, e, letters.refuses(b.id, o)):
		if e.what != garbage {
			b.refused = append(b.refused, o)
			j.noteLetter(b, o)
		}
		j.bad(b, o, letters, n)
		return
	}
	at := j.s.when(b.id.Topic, e)
	raised := at > b.largest
	end := j.s.pane(at) + j.size()
	isSkipped := l.skips(b, end) && end <= l.closed
	if isSkipped && j.passes(b.id.Topic, e) { // The worker may not know that it is a duplicate.
		j.noteSkippedSample(b, at)
	}
	switch {
	case !j.passes(b.id.Topic, e):
		j.noteFiltered(raised)
		n.Filtered++
	case j.isDuplicate(l, b, o, letters):
		n.Filtered++
		n.Duplicate++
	case isSkipped:
		j.w.reached[skippedRecord]++
		n.Skipped++
	case end <= l.closed:
		if end > l.silent {
			j.w.tardy++
		}
		j.checkLate(b, o)
		j.late(b, o, letters, n, j.revised(l, b, j.s.pane(at), letters.index(b.id, o, tooLate) >= 0))
	case !j.admit(b, j.s.pane(at), j.limited(b.id, e)):
		b.refused = append(b.refused, o)
		j.overflow(b, o, letters, n)
		return
	case l.isLeadIn(end): // The record moves its series on, and is in no result.
		j.aggregate(l, b, e, &engine.Counts{})
		n.Skipped++
	default:
		j.aggregate(l, b, e, n)
	}
	// A partition that has had only late records has no event time, so that the shard does not wait for it.
	isLate := end <= l.closed && !l.skips(b, end)
	b.beginning.note(b.largest, isLate)
	if raised && (b.largest != none || !isLate) {
		b.largest, b.raised = at, append(b.raised, o)
	}
}

// arrivals returns the first offset of a partition without a commit whose record can be late for a skipped window.
// After a loss of the offsets, that is the end of the log. A partition that joins later may be in either case.
func (l *shardModel) arrivals(pos checkpoint.Position) int64 {
	if l.follows && pos.Takeover != nil {
		return pos.End.High
	}
	return min(pos.Checkpoint.Written().From, pos.End.High)
}

// skips reports whether the record that is being judged is of no use for a window because that is skipped. For a
// window that was written, a record is late unless it is only read again after a loss of the offsets.
func (l *shardModel) skips(b *partitionModel, end int64) bool {
	isLate := end <= l.written && b.done >= b.later
	return end <= l.skipped && !isLate
}

// isLeadIn reports whether the open window with some end is computed only for the series state, and gets no result.
func (l *shardModel) isLeadIn(end int64) bool { return end <= l.skipped }

func (j *judge) size() int64 { return int64(j.s.spec.Window.Size) }
