package finding

// The codes of what aggrun plan finds out about an export. It also reports ExportBlocked and ExportTakenOver.
const (
	ExportStatements  Code = "export-statements"
	ExportDenied      Code = "export-denied"
	ExportUnchecked   Code = "export-unchecked"
	ExportChanged     Code = "export-changed"
	ExportIncomplete  Code = "export-incomplete"
	ExportRowsLeft    Code = "export-rows-left"
	ExportTypeChanged Code = "export-type-changed"
	ExportPublished   Code = "export-published"
	ExportExposed     Code = "export-exposed"
)

var exportPlan = []Kind{
	{ExportStatements, Note, "A table will be created or extended", "The deployment will run these statements to create a table or to add columns to it.", "Nothing. To choose other types, create the table yourself first."},
	{ExportDenied, Error, "The database role lacks privileges", "The role in the connection string lacks a privilege or a policy of row-level security that the export needs, so the export would be blocked.", "Run the statements in the message. If the plan uses another role than the workers, accept the finding with `--allow`."},
	{ExportUnchecked, Warning, "The tables of an export were not checked", "The connection string is not set or is malformed, or the database cannot be reached or refuses the login.", "Give the plan the connection string. If it cannot have access to the database, accept the finding with `--allow`."},
	{ExportChanged, Warning, "An export ends or moves", "The export is removed, or has another table or database. The old table is no longer updated, and a new one gets only the results that the sinks still have.", allow},
	{ExportIncomplete, Warning, "A new table will lack results", "A sink is about to be loaded into a table, but compaction or retention has already removed some of its results. A worker also reports this for five minutes after a rewind, and logs it if a table is empty although its offsets have advanced.", "Backfill the windows that are missing, if any. In a plan, do so after the deployment, and accept the finding with `--allow`. If the table is empty, restore it from a backup that has its rows, or rewind it with the statement in the log."},
	{ExportRowsLeft, Warning, "A change leaves old rows in a table", "The rows of a renamed sink are never replaced. After a change of the groups or the window sizes, the rows of the windows that were open stay `partial`. After a change of `shard`, `window.overlap` or the source of a sharded pipeline, a window that is written again may get a second row.", "Decide whether to delete the rows as the message describes, and accept the finding with `--allow`."},
	{ExportTypeChanged, Warning, "A column may not hold its new values", "A group or a result changes its type, but the export never changes a column. A value that does not fit would block the export.", "Run the statement in the message before the deployment, or give the result a new name."},
	{ExportPublished, Warning, "A new table or column would stop logical replication", "The export needs a new table or column that a publication will include. PostgreSQL does not replicate DDL, so a subscriber that lacks the table or column stops at its first row.", "Run the statements in the message on each subscriber before the deployment, and accept the finding with `--allow`."},
	{ExportExposed, Warning, "A table is open to the role anon", "The role `anon` could read or change the table or `aggrun_offsets`, or default privileges will let it once they are created. Supabase runs the requests to its public API as that role. Any policy of row-level security for the role counts as access, whatever its condition.", "Export to a schema that the role may not use, or run the statements in the message. If the access is intended, accept the finding with `--allow`."},
}
