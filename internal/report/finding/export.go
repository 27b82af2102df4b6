package finding

// The codes of findings about an export to a database.
const (
	ExportBlocked     Code = "export-blocked"
	ExportGap         Code = "export-gap"
	ExportTakenOver   Code = "export-taken-over"
	ExportTextChanged Code = "export-text-changed"
)

var export = []Kind{
	{ExportBlocked, Error, "Results cannot be written to a table", "The export cannot write to its table, for example because the database is down, a permission is missing, or a row violates a constraint. Results still arrive in Kafka, and no row is skipped.", "Fix the cause that the message names. The export keeps retrying, and catches up by itself."},
	{ExportGap, Error, "Results were deleted before they were exported", "Retention has removed results from a sink or an updates topic that the export had not read yet, or the brokers have lost some, so the table may lack rows or have outdated ones. The export continues with the results that remain.", "Run the backfill in the message to restore the period. Then run the SQL statement in the message, which records that the table is complete again."},
	{ExportTakenOver, Warning, "An export has changed its writer", "A sink was exported to its table by another consumer group or from another Kafka cluster before, so the table may have results of both. This happens if staging and production share a database, but also after renaming a group or moving to a new cluster.", "Give each deployment a table of its own, and repair the rows that the wrong one has written. Then, or if the change was intended, run the SQL statement in the worker's message. In a plan, accept the finding with `--allow`."},
	{ExportTextChanged, Warning, "A text was changed to fit the table", "A group or a result has a zero byte, or bytes that are not UTF-8. PostgreSQL cannot store these, so each was replaced by U+FFFD. Groups that differ only in such bytes still have separate rows.", "Clean the field in the producer or with `derive`, if you need to tell these values apart in the table."},
}
