package postgres

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
	"github.com/jackc/pgx/v5/pgconn"
)

// This file says what to do about an error of the server, but only where the cause is certain. One SQLSTATE often has
// several causes: 54000 stands for a row that is too wide, and also for a value that is too long for an index. The name
// of the server's routine tells them apart, and unlike the message, it is the same in every language.

const tooWide = "The results have too many fields for one row of PostgreSQL, which holds about 1,000 numbers. Divide the " +
	"fields among several pipelines, each with a new sink and a table of its own."

// actions says what to do about an SQLSTATE from one routine, about an SQLSTATE, or about a class of them. The most
// specific entry applies. The advice about a value that does not fit its column comes from nameMisfit.
var actions = map[string]string{
	"23": "The export does not skip the row, so it waits until the constraint allows it.",
	readOnly: "Check that the connection string leads to the primary server, and that default_transaction_read_only is off. " +
		"If it names several hosts, add target_session_attrs=read-write.",
	"28":    "Check the role and the password in the connection string, and the server's pg_hba.conf.",
	"3D000": "Create the database, or correct its name in the connection string.",
	"3F000": "Create the schema, or correct export.table.",
	"42P10": "Give the table a primary key or a unique index on (window_end, aggrun_id).",
	"54011": tooWide,
	"55P03": "End the transaction that holds the lock, or wait for it. CREATE INDEX CONCURRENTLY does not hold up writes.",

	"42501 aclcheck_error":            "Grant the privilege. The plan command lists those that are missing on the schema and the tables.",
	"42501 ExecWithCheckOptions":      "Change the policies of the table so that the role may read and write the row.",
	"54000 RelationGetBufferForTuple": tooWide,
}

// actionFor returns the advice about an error, or "" if there is none.
func actionFor(server *pgconn.PgError) string {
	// An error with a context may come from a trigger, and concern any table. A wait for a locked row has a context too.
	if server.Where != "" && server.Code != "55P03" {
		return ""
	}
	class := server.Code[:min(2, len(server.Code))]
	for _, key := range []string{server.Code + " " + server.Routine, server.Code, class} {
		if action, exists := actions[key]; exists {
			return action
		}
	}
	return ""
}

// lacksPartition reports whether a partitioned table has no partition for a row.
func lacksPartition(server *pgconn.PgError) bool {
	const checkViolation = "23514"
	return server.Code == checkViolation && server.Routine == "ExecFindPartition"
}

func explainPartition(server *pgconn.PgError) *Error {
	failure := &Error{
		Code:    server.Code,
		Message: words.Line(messageOf(server)),
		Action: "The export does not skip the row. Create the missing partition, or a default partition, which takes all " +
			"rows that belong in no other. Do so as the table's owner, or the export cannot add columns later.",
	}
	if server.TableName == "" { // Older servers do not name the table.
		return failure
	}
	const suffix = "_default"
	parent := table.Name{Schema: server.SchemaName, Table: server.TableName}
	stem := parent.Table[:min(len(parent.Table), spec.MaxTableName-len(suffix))]
	partition := table.Name{Schema: parent.Schema, Table: strings.ToValidUTF8(stem, "") + suffix}
	failure.SQL = fmt.Sprintf("CREATE TABLE %s PARTITION OF %s DEFAULT;", partition.SQL(), parent.SQL())
	return failure
}
