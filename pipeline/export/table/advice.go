package table

import (
	"fmt"
	"strings"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the statements that commands print for an operator to run. aggrun never runs them itself.

// DeleteOffsets returns the statement after which a sink is exported to a table from its beginning again.
func DeleteOffsets(name Name, sink string) string {
	return fmt.Sprintf("DELETE FROM %s WHERE table_name = %s AND sink = %s;", name.Offsets().SQL(), Literal(name.Table), Literal(sink))
}

// Rewind returns the statement after which all that Kafka has of a sink is loaded into its table again, in place. Unlike
// DeleteOffsets, it keeps what the offsets say about gaps, columns and former updates topics.
func Rewind(name Name, sink string) string {
	return fmt.Sprintf("UPDATE %s SET %s WHERE table_name = %s AND sink = %s;",
		name.Offsets().SQL(), RewoundOffsets, Literal(name.Table), Literal(sink))
}

// RewoundOffsets are the assignments of a rewind. feed.Unread explains the values.
const RewoundOffsets = "next_offset = -1, moved_offset = -1"

// DeleteStalePartials returns the statement that deletes the partial results of a sink whose windows have ended.
func DeleteStalePartials(name Name, sink string) string {
	return fmt.Sprintf("DELETE FROM %s WHERE %s = %s AND %s = %s AND %s < now();",
		name.SQL(), Sink, Literal(sink), Status, Literal(stream.Partial.String()), WindowEnd)
}

// Key identifies a row. End is that of its window, in ns since the epoch.
type Key struct {
	End int64
	ID  [16]byte
}

// DeleteKeys returns the statement that deletes some rows.
func DeleteKeys(name Name, keys []Key) string {
	return fmt.Sprintf("DELETE FROM %s WHERE %s;", name.SQL(), HasKeyIn(keys))
}

// HasKeyIn returns the condition that a row has one of some keys.
func HasKeyIn(keys []Key) string {
	var rows []string
	for _, k := range keys {
		end := time.Unix(0, k.End).UTC().Format(time.RFC3339Nano)
		rows = append(rows, fmt.Sprintf("('%s', '%x-%x-%x-%x-%x')", end, k.ID[:4], k.ID[4:6], k.ID[6:8], k.ID[8:10], k.ID[10:]))
	}
	return fmt.Sprintf("(%s, %s) IN (%s)", WindowEnd, ID, strings.Join(rows, ", "))
}

// Grant returns the statement that gives a role some privileges on a table. They are separated by commas.
func Grant(privileges string, name Name, role string) string {
	return fmt.Sprintf("GRANT %s ON %s TO %s;", privileges, name.SQL(), Quote(role))
}

// GrantOnSchema returns the statement that gives a role some privileges on a schema. They are separated by commas.
func GrantOnSchema(privileges, schema, role string) string {
	return fmt.Sprintf("GRANT %s ON SCHEMA %s TO %s;", privileges, Quote(schema), Quote(role))
}

// ChangeOwner returns the statement after which a role can add columns to a table. No privilege allows that.
func ChangeOwner(name Name, role string) string {
	return fmt.Sprintf("ALTER TABLE %s OWNER TO %s;", name.SQL(), Quote(role))
}

// ChangeType returns the statement that gives a column another type.
func ChangeType(name Name, c Column) string {
	conversion := Quote(c.Name) + "::" + c.Type
	return fmt.Sprintf("ALTER TABLE %s ALTER COLUMN %s TYPE %s USING %s;", name.SQL(), Quote(c.Name), c.Type, conversion)
}

// Wider returns a type that can hold the values of two of the types that aggrun chooses.
func Wider(a, b string) string {
	isNumber := func(typ string) bool { return typ == Bigint || typ == Double }
	itemOfA, isListA := strings.CutSuffix(a, Array)
	itemOfB, isListB := strings.CutSuffix(b, Array)
	switch {
	case a == b:
		return a
	case isListA && isListB:
		return Wider(itemOfA, itemOfB) + Array
	case isNumber(a) && isNumber(b):
		return Double
	}
	return Text
}
