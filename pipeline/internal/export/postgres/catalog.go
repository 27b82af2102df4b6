package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/export/table"
)

// This file reads what a database has of a table, and derives the statements that it still needs.

// Existing describes a table as it is in the database.
type Existing struct {
	// Name has the schema in which the table is, or in which it would be created.
	Name       table.Name
	OID        uint32 // 0 if the table does not exist
	HasOffsets bool   // the schema has aggrun_offsets
	Columns    map[string]ColumnType

	typeIDs []uint32 // of the columns, in their order
}

// ColumnType is the type of an existing column.
type ColumnType struct {
	Name   string // as SQL writes it, without a length or a precision
	IsText bool   // it is text, varchar or the like
}

const (
	findTable = `
SELECT schema, coalesce(oid, 0), to_regclass(quote_ident(schema) || '.` + table.OffsetsTable + `') IS NOT NULL
FROM (
  SELECT c.oid, coalesce(n.nspname::text, nullif($2::text, ''), current_schema()::text) AS schema
  FROM (SELECT to_regclass($1::text)::oid AS oid) AS wanted
  LEFT JOIN pg_catalog.pg_class AS c ON c.oid = wanted.oid
  LEFT JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
) AS found`

	// With the modifier -1, the name of a type such as char does not imply a length.
	listColumns = `
SELECT a.attname::text, format_type(a.atttypid, -1), t.typcategory = 'S', a.atttypid
FROM pg_catalog.pg_attribute AS a JOIN pg_catalog.pg_type AS t ON t.oid = a.atttypid
WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`
)

// isUnchanged returns the condition that a table is the one with an OID, and still has the types in Existing.typeIDs. A
// value that was cast to the former type of its column would be converted again, and might be rounded on the way. The
// arguments are placeholders.
func isUnchanged(name, oid, typeIDs string) string {
	return fmt.Sprintf(`to_regclass(%s)::oid IS NOT DISTINCT FROM %s AND %s = ARRAY(
    SELECT atttypid FROM pg_catalog.pg_attribute WHERE attrelid = %[2]s AND attnum > 0 AND NOT attisdropped ORDER BY attnum)`,
		name, oid, typeIDs)
}

// Describe returns what the database has of a table. It changes nothing.
func (db *Database) Describe(ctx context.Context, name table.Name) (Existing, error) {
	e := Existing{Name: name, Columns: map[string]ColumnType{}}
	var schema *string
	err := db.query(ctx, findTable, []any{name.SQL(), name.Schema}, []any{&schema, &e.OID, &e.HasOffsets}, func() {})
	if err != nil {
		return e, err
	}
	if schema == nil {
		return e, &Error{
			Code:    "3F000",
			Message: "the role may use no schema of its search_path",
			Action:  "Grant it USAGE on the schema, or name the schema in export.table.",
		}
	}
	e.Name.Schema = *schema
	if e.OID == 0 {
		return e, nil
	}
	var column string
	var typ ColumnType
	var typeID uint32
	err = db.query(ctx, listColumns, []any{e.OID}, []any{&column, &typ.Name, &typ.IsText, &typeID}, func() {
		e.Columns[column] = typ
		e.typeIDs = append(e.typeIDs, typeID)
	})
	return e, err
}

// Statements returns the DDL after which the table has the given columns. It is empty if nothing is missing.
func (e Existing) Statements(columns []table.Column) (statements []string) {
	if !e.HasOffsets {
		statements = append(statements, table.CreateOffsets(e.Name))
	}
	if e.OID == 0 {
		return append(statements, table.Create(e.Name, columns)...)
	}
	missing := slices.DeleteFunc(slices.Clone(columns), func(c table.Column) bool {
		_, exists := e.Columns[c.Name]
		return exists
	})
	if len(missing) > 0 {
		statements = append(statements, table.AddColumns(e.Name, missing))
	}
	return statements
}

// Check returns an error if the table exists, and is not one that an export can write to. The columns of groups and
// results may have any type, but a timestamp without a time zone would silently merge two windows when clocks change.
func (e Existing) Check() error {
	if _, hasID := e.Columns[table.ID]; e.OID != 0 && !hasID {
		return &Error{
			Code:    undefinedColumn,
			Message: "the table exists, but has no column " + table.ID + ", so it was not made for an export",
			Action:  "Choose another export.table, or create this one as the schema tables command prints it.",
		}
	}
	for _, own := range table.Own() {
		has, exists := e.Columns[own.Name]
		if exists && has.Name != own.Type && !(own.Type == table.Text && has.IsText) {
			return &Error{
				Code:    "42804",
				Message: fmt.Sprintf("the column %s has the type %s, but the export needs %s", own.Name, has.Name, own.Type),
				Action:  "Change the type of the column.",
			}
		}
	}
	return nil
}
