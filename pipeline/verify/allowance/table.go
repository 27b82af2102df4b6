package allowance

// This file is the table of allowances. A new row also has to be added to All.

// exceptions is the page that lists the cases in which a result can be wrong without a warning.
const exceptions = "reference/exceptions.md"

// These rows let a wrong number pass without a warning.
var (
	NoResult = &Allowance{
		Name: "a window that lacks records has no result",
		Why:  "A warning is a header of a result, so it needs a result to travel on.",
		Page: exceptions,
		Sentence: "A window that has no result, for example because all its records were rejected, cannot carry a " +
			"warning.",
	}
	UndatedElsewhere = &Allowance{
		Name: "a record without a readable time is not between its neighbours",
		Why: "Only its neighbours and its Kafka timestamp hint at its window. Anything safer would give one bad record " +
			"the power to mark every window.",
		Page: exceptions,
		Sentence: "If such a record was out of order, or dated after its Kafka timestamp, its real window may carry no " +
			"warning.",
	}
	AheadOfStart = &Allowance{
		Name: "a record of which a start knows nothing is dated after that start",
		Why: "The record is deleted, `start: latest` has passed over it, or it has counted by another time before the " +
			"offsets were lost. No checkpoint has its time, so it could be in any window, and the warning would never end.",
		Page: exceptions,
		Sentence: "If a record that was dated in the future had been deleted or skipped by then, or the offsets had " +
			"been lost, nothing marks that record's window, or those in which a counter would continue from it.",
	}
	OldRecordsAtCut = &Allowance{
		Name: "a log was cut by size or by hand at 1,000 or more old records",
		Why:  "Such a log looks exactly like that of a busy topic, whose history would otherwise always carry a warning.",
		Page: exceptions,
		Sentence: "If it then begins with 1,000 or more old records, aggrun trusts them, and a later window that has " +
			"lost records carries no warning.",
	}
	OlderRelease = &Allowance{
		Name: "a release without warnings has written the result, or has left no trace of the loss",
		Why: "That release sets no header. Its checkpoints do not show a rejected record that is later than all that have " +
			"counted, nor a topic that was recreated under sessions or before the first window was final.",
		Page: exceptions,
		Sentence: "Those releases write no warnings, and after an upgrade, aggrun can warn only about losses that have " +
			"left a trace in their checkpoints.",
	}
	ForgottenOriginal = &Allowance{
		Name: "a duplicate arrives more than unique.within after its original, with a later event time",
		Why: "Any record that is behind the event time of its partition could repeat a row that has just been forgotten, " +
			"so every topic with some disorder would always carry a warning.",
		Page: exceptions,
		Sentence: "If a copy arrives more than `unique.within` after its original, and has been given a later event time, " +
			"it may be counted without a warning.",
	}
	EndOfSilence = &Allowance{
		Name: "a punctual record is late, because it has ended the silence of an idle partition",
		Why: "The window was written before the worker had heard of the record. It takes a grace period that is shorter " +
			"than the interval at which a worker asks for the end of an idle partition.",
		Page:     "concepts/time-and-windows.md",
		Sentence: "Its later records count if their windows are still open.",
	}
	ThinnedCounter = &Allowance{
		Name: "a counter with 64 or more samples in a window misses a reset",
		Why: "Each partition thins out its own samples, and cannot know which of them the other partitions or later " +
			"records will make important. Every record is counted, and the warnings about counters come from a sample.",
		Page:     exceptions,
		Sentence: "Otherwise, a long window (a day, say) could miss a reset or a glitch that hourly windows would detect.",
	}
	RevisionDropped = &Allowance{
		Name: "a pending revision is dropped with the offsets, the topic, the rollup or `revise`",
		Why:  "The result was right when it was written, and the only note of its late record was in the checkpoint.",
		Page: exceptions,
		Sentence: "A pending revision is silently dropped if the consumer group loses its offsets, the topic is deleted, " +
			"or you turn off `revise`.",
	}
	LateLikeLost = &Allowance{
		Name: "late records make up for deleted ones, so a revision finds nothing new",
		Why:  "The result was right when it was written, and the checkpoint notes only the windows of late records, not their groups.",
		Page: exceptions,
		Sentence: "If late records happen to make up for deleted ones, so that a group's values stay the same, " +
			"its result gets neither a revision nor a warning.",
	}
	UnnoticedMirror = &Allowance{
		Name: "a topic was recreated or mirrored, and neither a commit nor a result shows it",
		Why: "Its log begins at offset 0, like that of a topic which has lost nothing. Only a commit for the old topic, or a " +
			"result from before the first record, could tell the two apart.",
		Page:     exceptions,
		Sentence: "aggrun notices it only if the offsets or the sinks show it.",
	}
	OriginalExpired = &Allowance{
		Name: "a duplicate counts, because its original had expired before a start",
		Why: "The start has no commit, or the log begins with an older record, so nothing says that the original was recent. " +
			"A warning would have to follow every start on a truncated log for `unique.within`.",
		Page: exceptions,
		Sentence: "The same happens if retention deleted the original before the pipeline first read the partition, or " +
			"if older records at the start of the log hide the deletion.",
	}
	Baseline = &Allowance{
		Name: "a counter begins with a baseline, because its earlier readings are in windows that were skipped",
		Why: "The window has all its own records. Nothing says which series had a reading before the pipeline or the " +
			"rollup began, so every first start would put a warning on all windows for `max_gap`.",
		Page: "reference/functions.md",
		Sentence: "With these four functions, the first sample in a series serves only as a baseline, as does the first " +
			"sample after a gap that exceeds the `max_gap` limit.",
	}
	UnknownGroup = &Allowance{
		Name: "a group gets no empty result, because its last record came before `window.empty` was set",
		Why:  "The result that could carry a warning is the missing one, and those of the other groups are exact.",
		Page: exceptions,
		Sentence: "When you turn on `window.empty`, a group gets empty results only after it has had a record in a window " +
			"that was still open.",
	}
	NoResultInStage = &Allowance{
		Name: "a window of an earlier stage lacks records and has no result, although it was not skipped",
		Why: "A later stage inherits the warnings of results, and learns of skipped windows from the commits. Storing every " +
			"window that has a warning and no result would fill the checkpoints of pipelines with `having`.",
		Page:     exceptions,
		Sentence: "A window of the first stage that has no result passes no warning on, unless it was skipped.",
	}
	RevivedInIdleShard = &Allowance{
		Name: "a new `where` gives an idle shard of an earlier stage a result, which comes too late for the next stage",
		Why: "The shard had no open window, so nobody waited for it. The next stage's result was exact under the old spec, and " +
			"had been written before the change.",
		Page:     exceptions,
		Sentence: "The same can happen to its last window if a change to `where` lets records count that it had left out.",
	}
	HoppingInput = &Allowance{
		Name: "a later stage reads hopping windows, and is compared with their results instead of the records",
		Why: "Such results share their records, so no single pipeline would give the same numbers. That is what a maximum " +
			"over moving averages asks for, and `vet` and `plan` warn of a sum.",
		Page:     exceptions,
		Sentence: "A sum over a first stage's hopping windows counts each record several times.",
	}
	SpanTooLate = &Allowance{
		Name:     "a span whose report was held up has no result",
		Why:      "Later spans are written by then, and there is no result to carry a warning.",
		Page:     exceptions,
		Sentence: "The same is true of a span whose report arrives after later spans have been written.",
	}
)

// With these rows, a judge stops looking, because it cannot know the right value.
var (
	UnlistedSchema = &Allowance{
		Name: "a schedule ends because a record counts that was rejected for one of too many schema ids",
		Why: "Counting the record makes no result wrong. But it may count in only some window sizes, and the judge " +
			"cannot follow which groups and duplicates each of them has from then on.",
		Page: exceptions,
		Sentence: "If a partition has more than that, and one of the unlisted ids is registered later, a restart can " +
			"aggregate records that were already sent to the dead-letter topic.",
	}
	RowsComeBack = &Allowance{
		Name: "a schedule ends because a snapshot brings back rows that deduplication had lost",
		Why: "Both verdicts on the repeats of these rows are right, and their windows carry `repeats-missed`. The judge " +
			"cannot tell which windows have which verdict.",
		Page:     exceptions,
		Sentence: "Any further copies of those rows are counted again.",
	}
	SchemaLost = &Allowance{
		Name: "a schedule is not judged after the registry has lost a schema",
		Why: "Whether a record can be decoded then depends on what each worker has cached. The judge only checks that " +
			"the pipeline stops.",
		Page:     "concepts/guarantees.md",
		Sentence: "A pipeline stops rather than lose an open window**, and it tells you why.",
	}
	DuplicateOrLate = &Allowance{
		Name: "a duplicate whose windows were final at a start may be counted as late or skipped",
		Why: "The record is in no result either way. Which metric has it depends on where deduplication began to read, " +
			"and that only has to suit the open windows.",
		Page: exceptions,
		Sentence: "After a restart or a change to the spec, a duplicate whose windows were already final may be " +
			"reported as late or skipped instead.",
	}
	RateOfMovedSeries = &Allowance{
		Name: "the rate of a series that a lookup table moves between groups is not checked",
		Why:  "The judge has no second rule for dividing the rate of a device among its groups.",
		Page: exceptions,
		Sentence: "If a lookup table moves a series to another group in the middle of a window, the `rate` of each " +
			"group is an estimate.",
	}
	StepAfterDoubt = &Allowance{
		Name: "an increase has no upper bound after a reading that may not have counted",
		Why: "The reading belongs to an earlier window, which carries the warning or did not have its topic. The step " +
			"from whichever reading did count is right, but the judge cannot know which one that is.",
		Page: exceptions,
		Sentence: "If a window lacks a sample of a counter, the growth since the last sample that was counted goes to " +
			"the window of the next one, which carries no warning for it.",
	}
	CounterAfterLateReading = &Allowance{
		Name: "the increase in a live result is not checked in schedules with lookups, having and top",
		Why: "It depends on which readings of earlier windows were late, which this judge does not follow. It checks the " +
			"increase in backfills, and the simulator months checks it in live results.",
		Page:     "guides/counters-and-gauges.md",
		Sentence: "A late sample is left out, and its growth is included in the next step.",
	}
	OutcomesUnchecked = &Allowance{
		Name: "the counts of outcomes are not compared with the results of spans",
		Why: "After a loss, a late report or a change of `unique`, a record is counted by its first reading, and its span is " +
			"computed from another. The results themselves are still checked.",
		Page:     exceptions,
		Sentence: "A new version may aggregate a record that the old version had already sent to the dead-letter topic.",
	}
)

// All has the rows of the table.
var All = []*Allowance{
	NoResult,
	UndatedElsewhere,
	AheadOfStart,
	OldRecordsAtCut,
	OlderRelease,
	ForgottenOriginal,
	EndOfSilence,
	ThinnedCounter,
	RevisionDropped,
	LateLikeLost,
	UnnoticedMirror,
	OriginalExpired,
	Baseline,
	UnknownGroup,
	NoResultInStage,
	RevivedInIdleShard,
	HoppingInput,
	SpanTooLate,
	UnlistedSchema,
	RowsComeBack,
	SchemaLost,
	DuplicateOrLate,
	RateOfMovedSeries,
	StepAfterDoubt,
	CounterAfterLateReading,
	OutcomesUnchecked,
}
