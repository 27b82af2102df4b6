package postgres

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out what an export would meet in its database, for `aggrun plan`. It runs only queries, so it also
// works on a replica.

// Survey says what it would take to export to a table.
type Survey struct {
	Existing Existing
	// Obstacle says why the export could not write to the table, apart from privileges and missing columns. It may be nil.
	Obstacle *Error
	// Statements are the DDL after which the table has the columns that were asked for.
	Statements []string
	// Grants give the role of the connection the privileges that it lacks.
	Grants []string
	// Policies allow the role the commands that row-level security denies it.
	Policies []string
	// Publications are those that would include a table or a column that Statements add.
	Publications      []string
	PublishesNewTable bool
	// Exposed are the tables that AnonymousRole could read or change, and Revokes are the statements that prevent it.
	Exposed, Revokes []string
	// IsPartial says that the role may not use the schema, so that nothing is known about the table.
	IsPartial bool
	// Sinks are those that the export's group has already copied to the table. They are known only if HasSinks is set,
	// since the role may lack the privilege to read the offsets.
	Sinks    []string
	HasSinks bool
	// Holders has, by sink, the other writers that hold its lease. Writer is the name that this one would have in a lease.
	Holders map[string]string
	Writer  string
}

// Wanted describes the export that a Survey is about.
type Wanted struct {
	Export    spec.Export
	Group     string // the consumer group of the export
	ClusterID string // of the Kafka cluster
	Name      table.Name
	Sinks     []string
	Columns   []table.Column
}

// Survey examines a table. It returns an error if the database cannot be asked.
func (p *Pools) Survey(ctx context.Context, w Wanted) (Survey, error) {
	db, err := p.Open(w.Export)
	if err != nil {
		return Survey{}, err
	}
	s := &surveyor{db: db, Wanted: w}
	err = s.run(ctx)
	return s.found, err
}

// surveyor fills in one Survey.
type surveyor struct {
	Wanted
	db    *Database
	role  string
	found Survey
}

const invalidSchemaName = "3F000"

func (s *surveyor) run(ctx context.Context) (err error) {
	if s.role, err = s.db.role(ctx); err != nil {
		return err
	}
	// Without access to a schema, even looking a table up in it is an error.
	if s.Name.Schema != "" {
		isUsable, err := s.checkNamedSchema(ctx)
		if err != nil || !isUsable {
			return err
		}
	}
	existing, err := s.db.Describe(ctx, s.Name)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == invalidSchemaName {
		s.found.Obstacle = failure
		return nil
	}
	if err != nil {
		return err
	}
	s.found.Existing = existing
	if failure, ok := errors.AsType[*Error](existing.Check()); ok {
		s.found.Obstacle = failure
		return nil
	}
	s.found.Statements = existing.Statements(s.Columns)
	steps := []func(context.Context) error{s.checkCreate, s.checkTable, s.checkKey, s.checkOffsets, s.checkPublications, s.checkExposure}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// texts returns the answer to a query for one column of text.
func (s *surveyor) texts(ctx context.Context, statement string, args ...any) (all []string, err error) {
	var text string
	err = s.db.query(ctx, statement, args, []any{&text}, func() { all = append(all, text) })
	return all, err
}

// lacksTable reports whether the table or the offsets have yet to be created.
func (s *surveyor) lacksTable() bool {
	return s.found.Existing.OID == 0 || !s.found.Existing.hasOffsets()
}

func (s *surveyor) lacksColumn() bool { return len(s.found.Existing.lacking(s.Columns)) > 0 }

const (
	schemaExists = "SELECT true FROM pg_catalog.pg_namespace WHERE nspname::text = $1::text"
	mayInSchema  = "SELECT has_schema_privilege(oid, $2::text) FROM pg_catalog.pg_namespace WHERE nspname::text = $1::text"
	mayOnTable   = "SELECT has_table_privilege($1::text, $2::text)"
	ownsTable    = "SELECT pg_has_role(relowner, 'USAGE') FROM pg_catalog.pg_class WHERE oid = $1"

	// hasKey looks for an index that ON CONFLICT can use for the columns $2. Their order in the index does not matter.
	hasKey = `
SELECT true FROM pg_catalog.pg_index AS i
WHERE i.indrelid = $1 AND i.indisunique AND i.indisvalid AND i.indimmediate AND i.indpred IS NULL
  AND i.indnkeyatts = cardinality($2::text[])
  AND $2::text[] <@ ARRAY(
    SELECT a.attname::text FROM pg_catalog.pg_attribute AS a
    WHERE a.attrelid = i.indrelid AND a.attnum = ANY ((i.indkey::int2[])[0:i.indnkeyatts - 1]))`
)

func (s *surveyor) grant(statement string) { s.found.Grants = append(s.found.Grants, statement) }

func (s *surveyor) checkNamedSchema(ctx context.Context) (isUsable bool, err error) {
	exists, err := s.db.holds(ctx, schemaExists, s.Name.Schema)
	if err != nil {
		return false, err
	}
	if !exists {
		s.found.Obstacle = &Error{Message: "the schema " + s.Name.Schema + " does not exist", Action: actions[invalidSchemaName]}
		return false, nil
	}
	isUsable, err = s.db.holds(ctx, mayInSchema, s.Name.Schema, "USAGE")
	if err == nil && !isUsable {
		s.grant(table.GrantOnSchema("USAGE", s.Name.Schema, s.role))
		s.found.IsPartial = true
	}
	return isUsable, err
}

// checkCreate finds out whether the role may create the tables that are missing.
func (s *surveyor) checkCreate(ctx context.Context) error {
	e := s.found.Existing
	if !s.lacksTable() || !s.Export.Create {
		return nil
	}
	mayCreate, err := s.db.holds(ctx, mayInSchema, e.Name.Schema, "CREATE")
	if err == nil && !mayCreate {
		s.grant(table.GrantOnSchema("CREATE", e.Name.Schema, s.role))
	}
	return err
}

func (s *surveyor) checkTable(ctx context.Context) error {
	e := s.found.Existing
	if e.OID == 0 {
		return nil
	}
	if _, err := s.require(ctx, e.Name, table.TablePrivileges); err != nil {
		return err
	}
	if !s.lacksColumn() || !s.Export.Create {
		return nil
	}
	isOwner, err := s.db.holds(ctx, ownsTable, e.OID)
	if err == nil && !isOwner {
		s.grant(table.ChangeOwner(e.Name, s.role))
	}
	return err
}

func (s *surveyor) checkKey(ctx context.Context) error {
	err := s.db.checkKey(ctx, s.found.Existing)
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == noMatchingKey {
		s.found.Obstacle = failure
		return nil
	}
	return err
}

// checkOffsets checks the privileges on the offsets, and reads which sinks have some.
func (s *surveyor) checkOffsets(ctx context.Context) error {
	e := s.found.Existing
	s.found.HasSinks = !e.hasOffsets() || e.OID == 0 // Creating a table resets its offsets.
	if !e.hasOffsets() {
		return nil
	}
	privileges := table.OffsetsPrivileges
	if e.OID == 0 && s.Export.Create {
		privileges += ", DELETE"
	}
	missing, err := s.require(ctx, e.Name.Offsets(), privileges)
	if err != nil || slices.Contains(missing, "SELECT") {
		return err
	}
	if err := s.checkLeases(ctx); err != nil || e.OID == 0 {
		return err
	}
	s.found.HasSinks = true
	s.found.Sinks, err = s.db.ExportedSinks(ctx, e, s.Group)
	return err
}

// checkLeases finds the sinks that another writer exports to the table. One look cannot tell whether it is still active.
func (s *surveyor) checkLeases(ctx context.Context) error {
	s.found.Writer = writerOf(s.Group, s.ClusterID)
	s.found.Holders = map[string]string{}
	for _, sink := range s.Sinks {
		held, err := s.db.readLease(ctx, s.found.Existing.Name, s.Group, sink, "")
		if err != nil {
			return err
		}
		if held.holder != "" && held.holder != s.found.Writer {
			s.found.Holders[sink] = held.holder
		}
	}
	return nil
}

// require adds the grant and the policies without which the role cannot use some privileges on a table, and returns the
// privileges that need either.
func (s *surveyor) require(ctx context.Context, name table.Name, privileges string) (missing []string, err error) {
	for privilege := range strings.SplitSeq(privileges, ", ") {
		has, err := s.db.holds(ctx, mayOnTable, name.SQL(), privilege)
		if err != nil {
			return nil, err
		}
		if !has {
			missing = append(missing, privilege)
		}
	}
	if len(missing) > 0 {
		s.grant(table.Grant(strings.Join(missing, ", "), name, s.role))
	}
	denied, err := s.requirePolicies(ctx, name, privileges)
	return append(missing, denied...), err
}
