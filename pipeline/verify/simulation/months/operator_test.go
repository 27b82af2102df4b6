package months

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/spec"
)

// This file has the operator, who starts the worker and reads its log.

type operator struct {
	*broker
	plans    plans
	wanted   *deployment
	last     *deployment // the last version that has committed
	flags    flags
	running  *process // nil: none
	down     int64    // until when no worker is started
	keeps    int64    // until when the source removes nothing
	mirrored int64    // when the last failover was
	home     *cluster // after a failover, until the first commit

	settled int64 // when a worker last had saved and committed everything
	unsaved int64 // records that came after it may be in no snapshot: all, while windows are computed again
	causes  causes
	deeds   int // since then
	// replaced has the versions before the wanted one whose commits a start may find.
	replaced []version

	suffered int64    // when the last mishap was, or a topic has lost its offsets
	isCalm   bool     // the operator does nothing
	missed   []missed // since the last revision runs

	expectDice *dice // decide on edits of expect; nil if there are none
}

// deploy stops the worker, and makes a version the one that is started next.
func (o *operator) deploy(v version) error {
	plan, err := o.plans.of(v)
	if o.wanted != nil {
		o.replaced = append(o.replaced, o.wanted.version)
		o.causes |= o.wanted.causes(v)
		if o.concernsPast(v.table) {
			o.causes |= otherTable
		}
	}
	if _, ok := o.commits[stream.Partition{Topic: secondTopic}]; ok && v.second && !o.wanted.second {
		o.suffer("a topic returns to its offsets") // of any earlier version, and they may be behind its records
		o.causes, o.deeds = o.causes|otherLimits|otherFields|otherRows|otherTable, o.deeds+1
		for _, old := range o.judge.history {
			o.replaced = append(o.replaced, old.version)
		}
	}
	shown := v
	shown.zone = nil // its address differs from run to run, and a trace must not
	o.note("deploys %+v in %v", shown, v.zone)
	o.wanted, o.running = &deployment{version: v, plan: plan, outputs: v.outputs()}, nil
	return err
}

// start starts the worker. One piece of advice has to be enough for each thing that has happened.
func (o *operator) start() error {
	for followed := 0; ; followed++ {
		err := o.launch()
		stop, refused := errors.AsType[*stream.Stop](err)
		switch {
		case !refused:
			return err
		case !o.causes.mayStop():
			return fmt.Errorf("a start is refused without a cause: %w", stop)
		case followed >= o.deeds:
			return fmt.Errorf("the advice was followed (%+v), and the start is refused: %w", o.flags, stop)
		}
		if err := o.follow(stop); err != nil {
			return err
		}
	}
}

func (o *operator) launch() error {
	p := o.newProcess(o.wanted, o.origin())
	if p.origin.Present != nil || o.deeds > 0 && o.oneIn(4) {
		if err := p.check(); err != nil {
			return err
		}
	}
	positions, err := p.assign()
	if err != nil {
		return err
	}
	o.running = p
	if p.origin.Present != nil {
		o.noteHiddenMirror()
	}
	// Offsets without a checkpoint say as little about a topic that has left as no offsets do.
	isOwn := func(c checkpoint.Committed) bool { return !c.IsForeign() }
	hasCheckpoints := slices.ContainsFunc(slices.Collect(maps.Values(o.commits)), isOwn)
	o.judge.deployed(o.wanted, p.origin.Present != nil || !hasCheckpoints)
	if start := p.origin.Start; start.Kind == spec.StartTime && p.origin.Present != nil {
		for _, s := range o.judge.runningShards() {
			s.startsAt(start.Time.UnixNano())
		}
	}
	return cmp.Or(o.read(positions), o.readLeavers(positions))
}

// origin is what the checks of a start find out. They look into the sinks if the commits do not say what these have.
func (o *operator) origin() checkpoint.Origin {
	origin := checkpoint.Origin{
		Start: o.wanted.plan.Spec.Start, Now: o.now, AcceptOffsets: o.flags.accept, KeepOpen: o.flags.keep,
		Retention: func(string) int64 { return o.retention },
	}
	ids := o.partitions(o.wanted.topics()...)
	if slices.ContainsFunc(ids, func(id stream.Partition) bool { _, ok := o.commits[id]; return ok }) {
		if o.causes&mishap != 0 && slices.ContainsFunc(slices.Collect(maps.Values(o.committed(ids))), checkpoint.Committed.IsForeign) {
			o.noteResults(&origin)
		}
		if o.wanted.byPartition && slices.ContainsFunc(o.wanted.topics(), o.lacksCommits) {
			origin.Written = o.ends() // The topic may have been in the spec before.
		}
		o.noteAddedRollup(&origin, ids)
		return origin
	}
	origin.Present = map[stream.Partition]bool{}
	for _, id := range ids {
		origin.Present[id] = true
	}
	if state := o.Extent(); state.Start == state.End && len(o.judge.history) > 0 {
		o.flags.resume = true // without state, it is the check of the sinks that asks for it
	}
	// Under shard: partition, the check of the sinks accepts only --start. If that flag is left over from an interrupted
	// start, the operator brings its time up to date.
	if (o.wanted.byPartition || o.flags.start != nil) && len(o.ends()) > 0 {
		o.flags.start = o.afterResults()
	}
	if origin.StartGiven = o.flags.resume || o.flags.start != nil; o.flags.start != nil {
		origin.Start = *o.flags.start
		origin.StartsOver = o.endsBySink()
		o.noteYoung(&origin, ids)
	} else {
		o.noteResults(&origin)
	}
	return origin
}

// noteResults tells a start of the first and the last windows in the sinks.
func (o *operator) noteResults(origin *checkpoint.Origin) {
	origin.Written = o.ends()
	if first, found := o.judge.firstResult(); found {
		origin.FirstResults = map[string]checkpoint.ResultWindow{firstTopic: first, secondTopic: first}
	}
	if o.wanted.byPartition && !o.looksRecreated(origin.FirstResults) {
		origin.FirstResults = nil
	}
}

// noteRecreatedEarlier tells a start of the topics whose logs begin at offset 0, and yet after the first result.
func (o *operator) noteRecreatedEarlier(origin *checkpoint.Origin) {
	if first, found := o.judge.firstResult(); found {
		origin.RecreatedEarlier = o.findRecreated(map[string]checkpoint.ResultWindow{firstTopic: first, secondTopic: first})
		origin.Checked, _ = o.Bounds(o.partitions(o.wanted.topics()...)) // The model of the broker never fails.
	}
}

// noteYoung is like noteRecreatedEarlier, but judges each topic alone, as the checks do under --start.
func (o *operator) noteYoung(origin *checkpoint.Origin, ids []stream.Partition) {
	first, found := o.judge.firstResult()
	if !found {
		return
	}
	firstResults := map[string]checkpoint.ResultWindow{firstTopic: first, secondTopic: first}
	bounds, _ := o.Bounds(ids) // The model of the broker never fails.
	for id, b := range bounds {
		if b.Start > 0 {
			delete(firstResults, id.Topic)
		}
	}
	origin.Checked = bounds
	origin.RecreatedEarlier, _ = o.wanted.plan.FindYoungTopics(firstResults, bounds, logsOnly{o.source, o.broker})
}

// looksRecreated reports whether all logs begin at offset 0, and after the first result. Under shard: partition, the
// checks of a start have to decide that, because the first result may be of any shard.
func (o *operator) looksRecreated(first map[string]checkpoint.ResultWindow) bool {
	return len(o.findRecreated(first)) > 0
}

// findRecreated returns the event times at which such logs begin, by topic.
func (o *operator) findRecreated(first map[string]checkpoint.ResultWindow) map[string]int64 {
	bounds, _ := o.Bounds(o.partitions(o.wanted.topics()...)) // The model of the broker never fails.
	for _, b := range bounds {
		if b.Start > 0 {
			return nil
		}
	}
	recreated, _ := o.wanted.plan.FindRecreated(first, bounds, logsOnly{o.source, o.broker})
	return recreated
}

// lacksCommits reports whether no partition of a topic has a commit.
func (o *operator) lacksCommits(topic string) bool {
	for id := range o.commits {
		if id.Topic == topic {
			return false
		}
	}
	return true
}

var untilDate = regexp.MustCompile(`to (\d{4}-\d\d-\d\d)(?: (\d\d:\d\d))?`)

// readLeavers reads the dates of the windows that lose a topic. Only the words of the log have them.
func (o *operator) readLeavers(positions []checkpoint.Position) error {
	if o.wanted.second {
		return nil
	}
	reads := func(topic string) bool { return topic != secondTopic }
	for _, c := range openwindows.Of(o.wanted.plan, openwindows.Start{Positions: positions, Commits: o.commits, Reads: reads}) {
		date := untilDate.FindStringSubmatch(c.Text)
		if c.Code != finding.WindowsPartial || date == nil || !strings.Contains(c.Text, "without the records of") {
			continue
		}
		o.note("reads: %s", c.Text)
		through, err := time.ParseInLocation("2006-01-02 15:04", date[1]+" "+cmp.Or(date[2], "00:00"), cmp.Or(o.wanted.zone, time.UTC))
		if err != nil || !slices.ContainsFunc(o.judge.history, func(d *deployment) bool { return d.second }) {
			return cmp.Or(err, errors.New("no topic has left: "+c.Text))
		}
		n := &o.judge.shardOf(stream.Partition{Topic: secondTopic}).named[slices.Index(sinks[:], c.Sinks[0])]
		n.left = max(n.left, through.UnixNano())
		o.count(c.Sinks[0] + " without a topic that has left")
	}
	return nil
}

// read is what the operator learns from the log of a start.
func (o *operator) read(positions []checkpoint.Position) error {
	for _, s := range o.judge.runningShards() {
		o.noteFaultsOfStart(s, s.own(positions))
		if err := o.judgeAddedRollup(s, s.own(positions)); err != nil {
			return err
		}
		for size := range o.wanted.sizes() {
			if err := o.judgeSkips(s, size, s.own(positions)); err != nil {
				return err
			}
		}
	}
	for i := range positions {
		o.noteForgotten(&positions[i])
		if !o.wanted.daysOnly {
			o.countTakeover(positions[i].Sizes()[months])
		}
		for size, pos := range positions[i].Sizes() {
			if o.verbose {
				o.note("%s of %v: %s", sinks[size], pos.Partition, describe(pos, o.logs[pos.Partition]))
			}
			if err := o.justify(size, pos); err != nil {
				return fmt.Errorf("%s of %v: without a cause (%05b) or the flag (%+v), %w", sinks[size], pos.Partition, o.causes, o.flags, err)
			}
			o.judge.shardOf(pos.Partition).hear(size, pos)
			if pos.Added || pos.NoSnapshot == checkpoint.NotChecked || pos.Takeover != nil && pos.Takeover.Outcome == checkpoint.Recomputed {
				o.unsaved = 0
			}
		}
	}
	return nil
}

// countTakeover counts the features with which a month is taken over from a snapshot, on a log that has lost records.
func (o *operator) countTakeover(month *checkpoint.Position) {
	if month.Takeover == nil || month.Snapshot == nil || o.logs[month.Partition].start == 0 {
		return
	}
	for _, event := range o.wanted.takeoverEvents() {
		o.seen[event]++
	}
}

func describe(pos *checkpoint.Position, l *log) string {
	s := fmt.Sprintf("log %d to %d, offset %d, replay from %d, snapshot %t %q, committed-through %s, skipped to %s, lacks %v, baselines %q",
		l.start, len(l.records), pos.Offset, pos.Checkpoint.Replay, pos.Snapshot != nil, pos.NoSnapshot, moment(pos.Checkpoint.CommittedThrough), moment(pos.Incomplete), pos.Lacks.Results, whyBaselines(pos))
	if pos.Checkpoint.Sections[checkpoint.SectionUnique] != "" {
		s += fmt.Sprintf(", unique from %d (in the snapshot %t, forgot %t)", pos.Checkpoint.UniqueStart().Offset, pos.HasUniqueState(), pos.Forgot)
	}
	ranges, _ := pos.Checkpoint.Warned()
	for _, r := range ranges {
		s += fmt.Sprintf(", %v from %s to %s", r.Warning, moment(r.From), moment(r.To))
	}
	if pos.Added {
		s += ", added"
	}
	if t := pos.Takeover; t != nil {
		s += fmt.Sprintf(", changed %v, fate %d to %s", t.Changed, t.Outcome, moment(t.OpenThrough))
	}
	return s
}

// work runs the worker until it has nothing left to do. If it is killed, it is mostly started again at once.
func (o *operator) work() error {
	const restingSteps = 4
	for quiet, steps := 0, 0; quiet < restingSteps; steps++ {
		if steps > 1000 {
			return errors.New("the worker never comes to rest")
		}
		if o.running == nil {
			if err := o.start(); err != nil {
				return err
			}
		}
		p := o.running
		o.now += 6 * second
		err := p.worker.Step()
		if err == nil {
			o.invariants.CheckWorker(p.worker)
		}
		if quiet++; p.active || err != nil {
			quiet = 0
		}
		if p.hasCommitted {
			o.last = p.deployment
		}
		// Several shards need not commit together, so the operator leaves them the flags until the worker is at rest.
		if p.hasCommitted && (!p.byPartition || quiet == restingSteps) {
			o.flags = flags{}
		}
		for _, topic := range p.topics() {
			o.used[topic] = o.now
		}
		if errors.Is(err, errKilled) {
			o.count("a kill")
			if o.running = nil; o.oneIn(4) {
				return nil
			}
		} else if err != nil {
			return err
		}
	}
	o.settled = o.now
	o.unsaved = o.now
	o.causes = 0
	o.deeds = 0
	o.replaced = nil
	for _, s := range o.judge.runningShards() {
		if err := s.audit(o.now - day); err != nil {
			return err
		}
	}
	return o.runRevisions()
}
