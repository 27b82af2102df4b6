package simulation

import (
	"fmt"
	"slices"
)

// This file has the table of all faults that a schedule can inject. What is wrong with the records themselves, such as
// a wrong clock or an unknown schema, is drawn with them (feed.go).
//
// To add a fault, give it a constant and a row here, and a mark with a name in tally.go. Then let the model ask for it at
// the place where it strikes. process.armed does that and counts it. A fault that goes on for a while asks world.lasts,
// and counts its mark itself. If a fault needs no such place, give its row a schedule, which must not roll the world's
// dice for a script that lacks the fault.

// fault is one thing that goes wrong. From a certain time on, it waits for the process to
// reach the place where it strikes.
type fault struct {
	what    faultKind
	process int
	at      int64
	until   int64 // the end of a fault that lasts; a fault that has not struck by then never does
}

// faultKind is an index of faultKinds.
type faultKind int

const (
	_ faultKind = iota // Stored schedules omit zero values, so a fault of kind 0 would have no name in them.
	crashBeforeBegin
	crashAfterProduce
	crashAfterOffsets
	crashAwaitingEnd
	answerLost
	endLost
	endConfirmed
	crashAfterEnd
	endRefused
	freeze
	twin
	slowEnd
	produceFails
	coordinatorMoves
	crashReplaying
	tear
	kill
	blackout
	registryDown
	deadLettersDown
	pollFails
	lookFails
	slowJoin
	storm
	crashPolled
	freezePolled
	sinkRefuses
	snapshotHarmed
	pipelineHalts
	offsetsLost
	topicRecreated
	retentionAdvances
	errorsBecomeFatal
	releaseChanges
	faultKindCount
)

// faultRow describes a kind of fault.
type faultRow struct {
	name string // in traces and stored schedules
	// weight says how often drawFaults chooses it. If it is 0, the row's comment says what draws the fault.
	weight  int
	counted mark // counts how often process.armed has injected it
	// prepare, if set, is called when the fault has been added to a script, and adds what it needs in order to strike.
	prepare func(s *script, d dice, f fault)
	// schedule, if set, is called at the start of every schedule, and sets the times at which the script has this fault.
	schedule func(w *world)
}

// faultKinds is the table. It is filled by init, because the functions in it lead back to it.
var faultKinds [faultKindCount]faultRow

func init() {
	faultKinds = [...]faultRow{
		// These strike at a place in a commit.
		crashBeforeBegin:  {name: "crash before Begin", weight: 1, counted: crashedBeforeBegin},
		crashAfterProduce: {name: "crash after Produce", weight: 1, counted: crashedAfterProduce},
		crashAfterOffsets: {name: "crash after TxnOffsetCommit", weight: 1, counted: crashedAfterOffsets},
		crashAwaitingEnd:  {name: "crash with EndTxn sent", weight: 1, counted: endUnanswered}, // It may or may not arrive.
		answerLost:        {name: "EndTxn done, answer lost", weight: 1, counted: endUnanswered},
		endLost:           {name: "EndTxn lost", weight: 1, counted: endUnanswered},
		endConfirmed:      {name: "EndTxn answered by an error, found committed", weight: 1, counted: confirmed},
		crashAfterEnd:     {name: "crash after the commit", weight: 1, counted: crashedAfterEnd},
		endRefused:        {name: "End false", weight: 2, counted: endWasRefused, prepare: (*script).repeatFault},
		freeze:            {name: "frozen past the session", weight: 1, counted: froze},
		twin:              {name: "frozen, and another takes its name", weight: 1, counted: froze, prepare: (*script).nameProcess},
		slowEnd:           {name: "slow End", weight: 1, counted: transactionTimedOut},
		produceFails:      {name: "a produce fails", weight: 1, counted: produceFailed},
		coordinatorMoves:  {name: "coordinator moves", weight: 1, counted: coordinatorMoved},

		// These strike elsewhere, or last for a while.
		crashReplaying:  {name: "crash while replaying", weight: 1, counted: crashedReplaying, prepare: (*script).killFirst},
		tear:            {name: "a shard is torn", weight: 1, counted: shardTorn, prepare: (*script).killFirst},
		kill:            {name: "kill", weight: 1, counted: killed, schedule: (*world).scheduleKills},
		blackout:        {name: "kill of all", weight: 1, counted: killed, prepare: (*script).blackOut},
		registryDown:    {name: "registry down", weight: 1, counted: registryWasDown},
		deadLettersDown: {name: "dead letters cannot be written", weight: 1, counted: deadLettersWereDown},
		pollFails:       {name: "fetch error", weight: 1, counted: pollFailed},
		lookFails:       {name: "look-up error", weight: 1, counted: lookFailed},
		slowJoin:        {name: "joins late", weight: 1, counted: joinedLate},
		storm:           {name: "storm", weight: 1, counted: stormed, prepare: (*script).shortenStorm, schedule: (*world).scheduleStorms},

		// Only the exhaustive mode tries these, after a poll that has brought something. A kill covers them otherwise.
		crashPolled:  {name: "crash after a poll", counted: crashedBeforeBegin},
		freezePolled: {name: "frozen past the session, after a poll", counted: froze},

		// These concern the whole pipeline. Each has a field in the script, and its file draws, plays and judges it.
		sinkRefuses:       {name: "a sink refuses results"},                                                // denied.go
		snapshotHarmed:    {name: "the state topic loses or damages a snapshot"},                           // snapshots.go
		pipelineHalts:     {name: "an event that must stop the pipeline", schedule: (*world).scheduleHalt}, // halt.go
		offsetsLost:       {name: "the group loses its offsets", schedule: (*world).scheduleLoss},          // loss.go
		topicRecreated:    {name: "a topic is deleted and made anew", schedule: (*world).scheduleAnew},     // anew.go
		retentionAdvances: {name: "retention removes records", schedule: (*world).scheduleTruncation},      // truncate.go
		errorsBecomeFatal: {name: "an operator sets on_error: fail", schedule: (*world).scheduleFailing},   // failing.go
		releaseChanges:    {name: "a rolling upgrade, or a rollback", schedule: (*world).scheduleUpgrade},  // upgrade.go
	}
}

func (k faultKind) String() string { return faultKinds[k].name }

// MarshalText lets a stored schedule name its faults, so that the table can be reordered.
func (k faultKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText is the reverse of MarshalText.
func (k *faultKind) UnmarshalText(name []byte) error {
	i := slices.IndexFunc(faultKinds[:], func(row faultRow) bool { return row.name == string(name) })
	if i <= 0 {
		return fmt.Errorf("there is no fault %q", name)
	}
	*k = faultKind(i)
	return nil
}

// drawFaults draws one to four faults.
func (s *script) drawFaults(d dice) {
	var lots []faultKind
	for what, row := range faultKinds {
		lots = append(lots, slices.Repeat([]faultKind{faultKind(what)}, row.weight)...)
	}
	for range 1 + d.IntN(4) {
		f := fault{what: pick(d, lots...), process: d.IntN(len(s.lives)), at: s.t0 + d.between(sec, 30*sec)}
		f.until = f.at + d.between(4*sec, 15*sec)
		s.faults = append(s.faults, f)
		if prepare := faultKinds[f.what].prepare; prepare != nil {
			prepare(s, d, f)
		}
	}
}

// killFirst kills the process, because nothing is replayed and no shard lacks an owner unless a process has died.
func (s *script) killFirst(_ dice, f fault) {
	f.what = kill
	s.faults = append(s.faults, f)
}

// repeatFault lets a fault strike up to four times in a row.
func (s *script) repeatFault(d dice, f fault) {
	for range d.IntN(4) {
		s.faults = append(s.faults, f)
	}
}

func (s *script) nameProcess(_ dice, f fault) { s.lives[f.process].named = true }

func (s *script) shortenStorm(d dice, f fault) {
	s.faults[len(s.faults)-1].until = f.at + d.between(3*sec, 10*sec)
}

// blackOut kills every process. If a partition appears later, this happens soon after it.
func (s *script) blackOut(d dice, f fault) {
	if src := pick(d, s.sources...); src.born > s.t0 {
		f.at = src.born + d.between(0, 15*sec)
		f.until = f.at
	}
	for i := range s.lives {
		s.faults = append(s.faults, fault{what: kill, process: i, at: f.at, until: f.until})
	}
}

// armed reports whether a fault of this kind strikes the process here.
func (p *process) armed(what faultKind) bool {
	if !p.w.strikes(p, what) {
		return false
	}
	p.w.reached[faultKinds[what].counted]++
	p.w.logf("%s: %v strikes", p, what)
	return true
}

// scheduleFaults sets the times of all faults that do not wait for a process to reach some place.
func (w *world) scheduleFaults() {
	for _, row := range faultKinds {
		if row.schedule != nil {
			row.schedule(w)
		}
	}
}

func (w *world) scheduleKills() {
	for i := range w.faults {
		if f := &w.faults[i]; f.what == kill {
			w.at(f.at, func() { w.kill(f) })
		}
	}
}

// kill ends a process wherever it is.
func (w *world) kill(f *fault) {
	if p := w.processes[f.process]; p.s != nil && !w.over {
		w.reached[killed]++
		p.kill()
	}
}

// scheduleStorms lets one rebalance follow another.
func (w *world) scheduleStorms() {
	for _, f := range w.faults {
		if f.what == storm {
			w.at(f.at, w.group.blow)
		}
	}
}

// scheduleHalt rolls the dice even without a halt. The timing of the stored schedules depends on that.
func (w *world) scheduleHalt()       { w.at(w.script.t0+w.between(6*sec, 14*sec), w.arrange) }
func (w *world) scheduleLoss()       { w.atUnlessZero(w.script.loss, w.lose) }
func (w *world) scheduleAnew()       { w.atUnlessZero(w.script.anew, w.makeAnew) }
func (w *world) scheduleTruncation() { w.atUnlessZero(w.script.truncates, w.truncate) }

func (w *world) scheduleFailing() {
	if f := w.script.failing; f != nil {
		w.at(f.from, w.beginFailing)
	}
}

func (w *world) atUnlessZero(at int64, do func()) {
	if at != 0 {
		w.at(at, do)
	}
}
