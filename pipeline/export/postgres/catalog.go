package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file reads what a database has of a table, and derives the statements that it still needs.

// Existing describes a table as it is in the database.
type Existing struct {
	// Name has the schema in which the table is, or in which it would be created.
	Name    table.Name
	OID     uint32 // 0 if the table does not exist
	Columns map[string]ColumnType

	offsetsOID     uint32 // 0 if the schema has no aggrun_offsets
	isView         bool
	hasRowSecurity bool   // its policies apply to the role of the connection
	shape          string // the value of shapeOf
}

func (e Existing) hasOffsets() bool { return e.offsetsOID != 0 }

// ColumnType is the type of an existing column.
type ColumnType struct {
	Name   string // as SQL writes it, without a length or a precision
	IsText bool   // it is text, varchar or the like
	exact  string // like Name, but with the length or the precision
}

var (
	findTable = `
SELECT schema, coalesce(oid, 0), coalesce(to_regclass(quote_ident(schema) || '.` + table.OffsetsTable + `')::oid, 0),
  (relkind = 'v') IS TRUE, row_security_active(oid) IS TRUE, ` + shapeOf("$1::text") + `
FROM (
  SELECT c.oid, c.relkind, coalesce(n.nspname::text, nullif($2::text, ''), current_schema()::text) AS schema
  FROM (SELECT to_regclass($1::text)::oid AS oid) AS wanted
  LEFT JOIN pg_catalog.pg_class AS c ON c.oid = wanted.oid
  LEFT JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
) AS found`

	// With the modifier -1, the name of a type such as char does not imply a length.
	listColumns = `
SELECT a.attname::text, format_type(a.atttypid, -1), format_type(a.atttypid, a.atttypmod), t.typcategory = 'S'
FROM pg_catalog.pg_attribute AS a JOIN pg_catalog.pg_type AS t ON t.oid = a.atttypid
WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum`
)

// plainTypes removes the quotes that quote_all_identifiers puts around the names of the types that we recognize.
var plainTypes = strings.NewReplacer(
	`"date"`, "date", `"text"`, "text", `"uuid"`, "uuid", `"json"`, "json", `"jsonb"`, "jsonb", `"bpchar"`, "bpchar",
)

// shapeOf returns an expression whose text changes when a table is replaced, when its columns get other types, or when
// row-level security begins or ceases to apply. Each of these outdates a write. For example, a value that was cast to the
// former type of its column would be converted again, and might be rounded on the way. name is an expression too.
func shapeOf(name string) string {
	return fmt.Sprintf(`concat(%s, row_security_active(%[1]s), ARRAY(
    SELECT atttypid FROM pg_catalog.pg_attribute WHERE attrelid = %[1]s AND attnum > 0 AND NOT attisdropped ORDER BY attnum))`,
		"to_regclass("+name+")::oid")
}

// role returns the role of the connections.
func (db *Database) role(ctx context.Context) (name string, err error) {
	err = db.query(ctx, "SELECT current_user::text", nil, []any{&name}, func() {})
	return name, err
}

// Describe returns what the database has of a table. It changes nothing.
func (db *Database) Describe(ctx context.Context, name table.Name) (Existing, error) {
	e := Existing{Name: name, Columns: map[string]ColumnType{}}
	var schema *string
	into := []any{&schema, &e.OID, &e.offsetsOID, &e.isView, &e.hasRowSecurity, &e.shape}
	err := db.query(ctx, findTable, []any{name.SQL(), name.Schema}, into, func() {})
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
	err = db.query(ctx, listColumns, []any{e.OID}, []any{&column, &typ.Name, &typ.exact, &typ.IsText}, func() {
		typ.Name = plainTypes.Replace(typ.Name)
		e.Columns[column] = typ
	})
	return e, err
}

// Statements returns the DDL after which the table has the given columns. It is empty if nothing is missing.
func (e Existing) Statements(columns []table.Column) (statements []string) {
	if !e.hasOffsets() {
		statements = append(statements, table.CreateOffsets(e.Name))
	}
	if e.OID == 0 {
		return append(statements, table.Create(e.Name, columns)...)
	}
	if missing := e.lacking(columns); len(missing) > 0 {
		statements = append(statements, table.AddColumns(e.Name, missing))
	}
	return statements
}

// lacking returns those of some columns that the table does not have.
func (e Existing) lacking(columns []table.Column) []table.Column {
	return slices.DeleteFunc(slices.Clone(columns), func(c table.Column) bool {
		_, exists := e.Columns[c.Name]
		return exists
	})
}

// checkKey returns an error if a table exists without its key. A dump adds the key after the rows, so this also keeps the
// export away from a table that is still being restored.
func (db *Database) checkKey(ctx context.Context, e Existing) error {
	if e.OID == 0 || e.isView { // A view uses the key of its table.
		return nil
	}
	found, err := db.holds(ctx, hasKey, e.OID, []string{table.WindowEnd, table.ID})
	if err != nil || found {
		return err
	}
	return &Error{
		Code:    noMatchingKey,
		Message: "the table has no key by which a row can be replaced",
		Action:  actions[noMatchingKey] + " If a dump is being restored, wait for it to finish instead.",
	}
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
