package postgres

import (
	"context"
	"slices"
)

// This file finds the publications whose subscribers the DDL of an export would stop. Logical replication carries no
// DDL, and a subscriber stops at the first row for which it lacks the table or a column.

const (
	// publishingColumns lists the publications that would include a new column of the table $1. The view has either a
	// partitioned table or its partitions. A publication with a list of columns leaves the new one out. Servers before
	// version 15 have no prattrs, which is why it is read through JSON.
	publishingColumns = `
WITH RECURSIVE family (member) AS (
  SELECT $1::oid UNION SELECT inhrelid FROM pg_catalog.pg_inherits JOIN family ON inhparent = member
)
SELECT p.pubname::text FROM family
JOIN pg_catalog.pg_class AS c ON c.oid = member
JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
JOIN pg_catalog.pg_publication_tables AS t ON t.schemaname = n.nspname AND t.tablename = c.relname
JOIN pg_catalog.pg_publication AS p ON p.pubname = t.pubname
LEFT JOIN pg_catalog.pg_publication_rel AS r ON r.prpubid = p.oid AND r.prrelid = c.oid
WHERE to_jsonb(r) ->> 'prattrs' IS NULL`

	publishingAllTables = "SELECT pubname::text FROM pg_catalog.pg_publication WHERE puballtables"

	canPublishSchemas = "SELECT to_regclass('pg_catalog.pg_publication_namespace') IS NOT NULL"
	publishingSchema  = publishingAllTables + ` OR oid IN (
  SELECT pnpubid FROM pg_catalog.pg_publication_namespace WHERE pnnspid = to_regnamespace(quote_ident($1::text)))`
)

func (s *surveyor) checkPublications(ctx context.Context) error {
	var all []string
	if s.lacksTable() {
		names, err := s.publishingNewTables(ctx)
		if err != nil {
			return err
		}
		all = names
		s.found.PublishesNewTable = len(names) > 0
	}
	if s.found.Existing.OID != 0 && s.lacksColumn() {
		names, err := s.texts(ctx, publishingColumns, s.found.Existing.OID)
		if err != nil {
			return err
		}
		all = append(all, names...)
	}
	slices.Sort(all)
	s.found.Publications = slices.Compact(all)
	return nil
}

// publishingNewTables returns the publications that include every table of the export's schema.
func (s *surveyor) publishingNewTables(ctx context.Context) ([]string, error) {
	hasSchemas, err := s.db.holds(ctx, canPublishSchemas)
	if err != nil {
		return nil, err
	}
	if !hasSchemas {
		return s.texts(ctx, publishingAllTables)
	}
	return s.texts(ctx, publishingSchema, s.found.Existing.Name.Schema)
}
