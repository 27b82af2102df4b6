package finding

// This file explains the codes that results carry as warnings, which can mean more or less than the finding with the same
// code. It is the source of two tables in docs/reference/exceptions.md.

type resultWarning struct {
	code   Code
	why    string // why the result may be wrong
	action string
}

var warningsFromRecords = []resultWarning{
	{BadRecords, "A record could not be decoded or evaluated, and is missing from the window. A later result carries the warning too while one of its counters or gauges continues from an earlier sample.", "Read the reason in the dead letter. Fix the producer, and change the spec so that it can read these records."},
	{FutureRecords, "A record was dated further ahead than `max_future` allows, and was rejected. Both the window in which it arrived and the window of its date carry the warning.", "Fix the producer's clock, or the unit or time zone in `source.time`. If the date was right, raise `max_future`."},
	{TooManyGroups, "A record was rejected because of `max_groups`, or because its group values exceeded 16 KiB.", "Check that `group_by` has nothing like a request ID in it. If the groups are intended, raise `max_groups`."},
	{LookupMisses, "A record matched no row of a lookup table, or its row has an empty cell that an aggregate computes with.", "The problem and the log show some of the keys. Add their rows to the table, and reload. If misses are expected, give the column a default."},
	{DuplicatesUnchecked, "A record was too old for `unique` to check it, so it may be a duplicate.", "Raise `unique.within` or `max_samples`, as the problem says."},
	{LateRecords, "A late record lies within the gap of a session that was still open. Other kinds of window never carry this warning.", "Raise `window.grace`."},
	{UnexpectedValues, "A record failed a condition in `source.expect`, and was counted all the same. Only the results that contain it carry the warning.", "`aggrun explain` shows the records. Fix the producer, and change the spec so that it reads these records as they are meant."},
	{CounterCorrected, "A counter that should only grow has a negative `increase` or `rate`, as when a meter is replaced by one that reads less. Only that result carries the warning, or with `top` the whole ranking.", "If the meter was replaced, set `max_rate`, or add its serial number to `series`."},
	{IntegersRounded, "A value that `sink.types` declares as `long`, or a sample of `increase`, `increase_if`, `rate` or `delta`, is 2^53 or more, where a double cannot hold every integer. Only that result carries the warning, or for a sample with `top` the whole ranking.", "Count in a larger unit, or subtract a constant first."},
	{ValuesMissing, "A value is infinite in JSON or line protocol, a value does not fit its type in `sink.types`, or a list or an array is too large for a record, so it was written as null. In this case, only that one result carries the warning.", "An infinity usually comes from a division by zero. Otherwise, the problem `values-unfit` or `list-too-large` names the field. Change its type, round the value, lower the limit of the list, or divide the arrays among several pipelines."},
}

var warningsFromStarts = []resultWarning{
	{StartEstimated, "The source has lost records, and only an estimate says that none of them belonged to the window, or to the time before it in which a counter or gauge looks for its previous sample. In a second stage, it can also mean that nothing says where the first stage began, or that a counter or gauge looks back to a time before that stage began.", "If you know from when the source is complete, backfill with `--complete-from`."},
	{WindowsPartial, "The window lacks records of a topic that was removed, deleted or recreated, of a partition that joined after losing records, or of windows that a first stage has skipped. It may also lack those of an unreadable batch that you have dismissed. A session that was already in progress when reading began carries it too, and so does a window with future-dated records that `start: latest` skipped.", "Treat the numbers as incomplete. If the records are still in the source, backfill the window, in both stages if there are two."},
	{WindowsMixed, "The window was kept with `--keep-open-windows`, so the old spec selected its earlier records and the new spec its later ones. It also marks a window that continues from its snapshot after an upgrade from 0.9.0 or an edit has added numeric strings or a field called `count` to the selection.", "Check whether the change matters for this window, and backfill it if its records are still there. Next time, deploy while the source still has the first records of the open windows."},
	{WindowsOldLimits, "The window was kept across a change of `max_groups`, `max_future`, `max_gap`, `min_sample_size` or the time zone data, or across an upgrade that changed a limit. It lacks any records that the earlier limit rejected.", "No action is needed unless the old limit was rejecting records, which the dead-letter topic shows."},
	{WindowsOldTable, "The window's earlier records have the values from before an edit of a lookup table.", "Check whether the edit concerned these records. To make an edit take effect at an exact time, use `since` and add the row in advance."},
	{ValuesMissing, "A result field was added while the window was open, and is null in it.", "You can rely on the other fields. Later windows have the new one."},
	{RepeatsMissed, "Retention has removed records that `unique` needed, or the registry has lost their schema, so their duplicates may have been counted. It lasts for `unique.within` after the loss.", "Make the source's retention cover `unique.within` as well as the replay."},
	{WindowsUncertain, "The window is next to a change, or to a late sample from before the start, whose effect on it cannot be known.", "Check for a recent change of the spec, a resume without offsets or an upgrade. A backfill usually clears the warning."},
	{StageRewritten, "The first stage has replaced, withdrawn or overlapped some of the results that the window had counted.", "Backfill the second stage. If the first has changed its groups or its window size, backfill both with `--overwrite --withdraw`."},
	{StageNotFollowed, "The window was closed without the commits of some shards of the first stage, whose results may have come too late.", "Run both stages with the same `--group`, grant the permissions that `aggrun acls` prints, and backfill the second stage."},
}
