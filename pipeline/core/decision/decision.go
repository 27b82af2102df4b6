// Package decision decides what a backfill or a revision run does with a result: it writes the computed version, keeps
// what is stored, or withdraws that. Facts flow in, and a Decision flows out. Package worker/backfill gathers the facts
// from Kafka and carries the decision out, and its dry run reports the same decision to an audit.
//
// Decide is the only place where that decision is made. It takes three arguments, which facts.go describes:
//
//	Run     what holds for the whole run, such as its mode
//	Window  what is known about one window of one shard
//	Result  the computed and the stored versions of one group in that window, any of which may be absent
//
// A shard is the set of partitions that are aggregated together. A result is stored in up to two topics: the sink gets
// it once, and the updates topic gets every version of it. If nothing protects the stored versions, the mode says what
// happens:
//
//	mode         missing in the sink  in the sink already   updates topic
//	Elsewhere    written              kept                  not used
//	OnlyMissing  written              kept                  gets the missing results that differ there
//	Overwrite    written              replaced if outdated  gets all results that differ there
//	Revising     not written          kept                  gets all results that differ there
//
// A repair must not replace a good result with a worse one, so the rules of protect.go come before those of the mode,
// which are in write.go. The rules for a stored result that the run has not yielded are in withdraw.go.
// docs/guides/backfill.md describes them to users.
package decision

// Decide returns the decision about one result. If the result was computed and its window NeedsAllResults, all computed
// results of that window must have been passed to Window.Add before.
func Decide(run *Run, w *Window, r *Result) Decision {
	switch {
	case !r.Computed.Exists:
		return decideUnyielded(run, w, r)
	case r.Computed.IsLeadIn:
		return Decision{Sink: keep(LeadIn), Updates: keep(LeadIn)}
	case r.Computed.IsOutsideRequest:
		return Decision{Sink: keep(OutsideRequest), Updates: keep(OutsideRequest)}
	}

	protection := protectionOf(run, w, r)
	excuse := excuseOfComputed(run, w, r, protection)
	if protection != None {
		return Decision{Sink: keep(protection), Updates: keep(protection), Excuse: excuse}
	}
	sink := answerForSink(run, w, r)
	return Decision{Sink: sink, Updates: answerForUpdates(run, w, r, sink), Excuse: excuse, WritesOnlyChanges: writesOnlyChanges(run, w)}
}

// Decision says what happens to one result.
type Decision struct {
	Sink    Answer
	Updates Answer // Its action is Keep unless the run has updates topics.
	// Excuse says why what is stored may be right, however much it differs from what the run has found. It is usually
	// None. An audit does not call a result wrong that has an excuse. An excuse does not mean that both topics are kept:
	// with CountedMore, the sink can still get a result of which the updates topic keeps a better version.
	Excuse Reason
	// WritesOnlyChanges says that the sink keeps those results of the window that the run would write just as they are.
	WritesOnlyChanges bool
}

// Answer says what happens in one topic, and why.
type Answer struct {
	Action Action
	Reason Reason
}

// Action is what happens in a topic.
type Action uint8

const (
	// Keep leaves the topic as it is, whether it has the result or not.
	Keep Action = iota
	// Write appends the computed result. If there is none, it appends a copy of the stored one with Absence.Rejections
	// among its warnings.
	Write
	// Withdraw appends a tombstone for the stored result.
	Withdraw
)

func keep(reason Reason) Answer  { return Answer{Action: Keep, Reason: reason} }
func write(reason Reason) Answer { return Answer{Action: Write, Reason: reason} }

// Reason explains an Action.
type Reason uint8

// The reasons. Those from LeftoverInputs on protect what is stored, as Reason.Protects relies on.
const (
	None Reason = iota

	// These explain why a computed result is written.

	Missing          // the topic lacks the result
	Guessed          // the topic lacks the result, which may lack earlier samples of a counter
	Differs          // the stored version is outdated
	DiffersWithFewer // the stored version is outdated, and has more records for no known reason

	// These explain why a computed result is not needed.

	LeadIn         // it only gives counters their samples from before the range
	OutsideRequest // it is a session that begins after the request, or may lack its first records
	TopicUnused    // the run does not write to this topic
	Present        // the sink has the result, and the mode replaces nothing
	Outdated       // the same, but an earlier backfill into this --sink wrote it before some of its records came
	SeemsCurrent   // the headers say that the stored version is current, and only its values could show otherwise
	Identical      // the sink has the very record that the run would write
	KnowsBetter    // the stored version is current, and may have been computed from records that this run lacks

	// These explain what happens to a stored result that the run has not yielded, and that has no excuse.

	Leftover   // the spec no longer yields it
	OfFormerID // it is a leftover, but was written under another id of the pipeline

	// These protect what is stored from a computed result.

	LeftoverInputs  // an earlier stage has leftover results in the window, whose records would count twice
	AddsMisses      // after an edit of a lookup table, the window would lack values of that table
	MovesRecords    // after an edit of a lookup table, a group would shrink or vanish
	NeedsWithdrawal // an earlier stage has rewritten the inputs, and a revision cannot withdraw the group that is gone
	Conflict        // the sink may have the records of the window in results with other groups or another size
	NewWinner       // top selects a group that the existing ranking lacks
	KeptRanks       // another result of the ranking is kept
	LowerTotal      // the total count of the window would fall, and a loss of records is the likely reason
	CountedMore     // a backfill or a revision run of the same spec has counted more records
	FewerRecords    // a lower count, or a group that is gone, shows that the source has lost records
	LostSamples     // retention may have removed earlier samples of a counter

	// These protect a stored result that the run has not yielded.

	PerhapsNewer     // a revision run may have added it after the run has scanned the source
	PerhapsDeclared  // the topic of window.from may have lost the record that declared its span
	InKeptWindow     // the run has left its window, or some result in it, as it was
	NotRecomputed    // some shard that may have written it does not compute its window
	PerhapsRemoved   // the source may have lost its records
	PerhapsMisjudged // having or top may have left it out only because earlier samples of a counter are gone
	AtEdgeOfRange    // the records of its session may now belong to one that the run does not write
	PerhapsRejected  // its records may be among those that the run has rejected
)

// Protects reports whether a reason keeps what is stored because changing that could do harm, rather than because no
// change is needed.
func (r Reason) Protects() bool { return r >= LeftoverInputs }
