package table

import (
	"fmt"
	"strings"
)

// This file has the statements that create tables and columns, and those that messages recommend. They end in a
// semicolon, so that they can be joined or pasted.

// OffsetsTable is the name of the table that has a row for each partition that is exported to a table. Its columns are
// a stored format, of which this is version 1. feed.Position describes them, and postgres/lease.go the rows of leases.
const OffsetsTable = "aggrun_offsets"

// CreateOffsets returns the statement that creates the offsets for the exports to a table, unless they exist.
func CreateOffsets(name Name) string {
	return "CREATE TABLE IF NOT EXISTS " + name.Offsets().SQL() + ` (
  table_name text NOT NULL,
  consumer_group text NOT NULL,
  topic text NOT NULL,
  partition integer NOT NULL,
  topic_id text NOT NULL,
  sink text NOT NULL,
  next_offset bigint NOT NULL,
  moved_offset bigint NOT NULL,
  newest_window timestamp with time zone,
  missing_from timestamp with time zone,
  missing_to timestamp with time zone,
  written_columns text[],
  PRIMARY KEY (table_name, consumer_group, topic, partition)
);`
}

// Create returns the statements that create a table. They also remove the offsets of an earlier table with that name,
// so that the new one is loaded from the beginning of its topics. They have to run after CreateOffsets.
func Create(name Name, columns []Column) []string {
	var create strings.Builder
	fmt.Fprintf(&create, "CREATE TABLE %s (\n", name.SQL())
	for _, c := range columns {
		constraint := ""
		if IsOwn(c.Name) && c.Name != Warnings {
			constraint = " NOT NULL"
		}
		fmt.Fprintf(&create, "  %s %s%s,\n", Quote(c.Name), c.Type, constraint)
	}
	fmt.Fprintf(&create, "  PRIMARY KEY (%s, %s)\n);", Quote(WindowEnd), Quote(ID))
	resetOffsets := fmt.Sprintf("DELETE FROM %s WHERE table_name = %s /* so that it is loaded from the start */;",
		name.Offsets().SQL(), Literal(name.Table))
	// The key serves only queries by the end of a window, and most people ask for its start.
	index := fmt.Sprintf("CREATE INDEX ON %s (%s);", name.SQL(), Quote(WindowStart))
	return []string{create.String(), index, resetOffsets}
}

// AddColumns returns the statement that adds columns to a table.
func AddColumns(name Name, columns []Column) string {
	var additions []string
	for _, c := range columns {
		additions = append(additions, fmt.Sprintf("ADD COLUMN IF NOT EXISTS %s %s", Quote(c.Name), c.Type))
	}
	return fmt.Sprintf("ALTER TABLE %s %s;", name.SQL(), strings.Join(additions, ", "))
}

// The privileges that an export needs on its table and on the offsets, if it runs no DDL.
const (
	TablePrivileges   = "SELECT, INSERT, UPDATE, DELETE"
	OffsetsPrivileges = "SELECT, INSERT, UPDATE"
)

// DeleteRows returns the statement that deletes the rows that came from a sink.
func DeleteRows(name Name, sink string) string {
	return fmt.Sprintf("DELETE FROM %s WHERE %s = %s;", name.SQL(), Sink, Literal(sink))
}

// ForgetGap returns the statement with which an operator records that the missing results of a sink have been restored.
func ForgetGap(name Name, sink string) string {
	return fmt.Sprintf("UPDATE %s SET missing_from = NULL, missing_to = NULL WHERE table_name = %s AND sink = %s;",
		name.Offsets().SQL(), Literal(name.Table), Literal(sink))
}
