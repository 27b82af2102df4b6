package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/export/table"
)

// This file finds out whether row-level security keeps the export from its rows, and whether the public can reach them.

// AnonymousRole is the role as which Supabase's API runs the requests of those who have not logged in.
const AnonymousRole = "anon"

// isKeptOut asks whether row-level security on the table $2 leaves the role $1 no row at all for the command $3. Only a
// permissive policy allows anything, and only if it has a condition. Which rows meet that condition is not examined.
// The role 0 is PUBLIC.
const isKeptOut = `
SELECT true FROM pg_catalog.pg_roles AS r, pg_catalog.pg_class AS c
WHERE r.rolname::text = $1::text AND c.oid = to_regclass($2::text)
  AND c.relrowsecurity AND NOT r.rolsuper AND NOT r.rolbypassrls
  AND (c.relforcerowsecurity OR NOT pg_has_role(r.oid, c.relowner, 'USAGE'))
  AND NOT EXISTS (
    SELECT FROM pg_catalog.pg_policy AS p, unnest(p.polroles) AS grantee
    WHERE p.polrelid = c.oid AND p.polpermissive AND (grantee = 0 OR pg_has_role(r.oid, grantee, 'USAGE'))
      AND p.polcmd::text IN ('*', CASE $3::text WHEN 'SELECT' THEN 'r' WHEN 'INSERT' THEN 'a' WHEN 'UPDATE' THEN 'w' ELSE 'd' END)
      AND (p.polqual IS NOT NULL OR $3::text = 'INSERT' AND p.polwithcheck IS NOT NULL))`

// requirePolicies adds a policy for each of some commands that row-level security denies to the role, and returns them.
func (s *surveyor) requirePolicies(ctx context.Context, name table.Name, commands string) (denied []string, err error) {
	for command := range strings.SplitSeq(commands, ", ") {
		isDenied, err := s.db.holds(ctx, isKeptOut, s.role, name.SQL(), command)
		if err != nil {
			return nil, err
		}
		if isDenied {
			denied = append(denied, command)
			s.found.Policies = append(s.found.Policies, policyFor(command, name, s.role))
		}
	}
	return denied, nil
}

// policyFor returns the statement that lets a role apply a command to all rows of a table.
func policyFor(command string, name table.Name, role string) string {
	clause := "USING"
	if command == "INSERT" {
		clause = "WITH CHECK"
	}
	policy := "aggrun_" + strings.ToLower(command) + "_" + role
	return fmt.Sprintf("CREATE POLICY %s ON %s FOR %s TO %s %s (true);", table.Quote(policy), name.SQL(), command, table.Quote(role), clause)
}

const (
	// roleUsesSchema returns no row if the role $1 does not exist.
	roleUsesSchema = "SELECT has_schema_privilege(oid, $2::text, 'USAGE') FROM pg_catalog.pg_roles WHERE rolname::text = $1::text"

	// roleMayOnTable also counts a privilege on a single column, which DELETE cannot be.
	roleMayOnTable = `
SELECT CASE $3::text WHEN 'DELETE' THEN has_table_privilege($1::name, $2::text, $3::text)
  ELSE has_any_column_privilege($1::name, $2::text, $3::text) END`

	// revokeDefaults returns a statement for each default that gives the role $1 access to the tables that the current
	// role creates in the schema $2. The schema 0 stands for all schemas.
	revokeDefaults = `
SELECT DISTINCT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s%s REVOKE ALL ON TABLES FROM %s;', d.defaclrole::regrole,
  ' IN SCHEMA ' || nullif(d.defaclnamespace, 0)::regnamespace::text, coalesce(nullif(a.grantee, 0)::regrole::text, 'PUBLIC'))
FROM pg_catalog.pg_default_acl AS d, aclexplode(d.defaclacl) AS a
WHERE d.defaclobjtype = 'r' AND d.defaclnamespace IN (0, to_regnamespace(quote_ident($2::text))::oid)
  AND pg_get_userbyid(d.defaclrole) = current_user
  AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'DELETE')
  AND (a.grantee = 0 OR pg_has_role($1::name, a.grantee, 'USAGE'))
ORDER BY 1`
)

// checkExposure finds out whether AnonymousRole could read or change the table or the offsets.
func (s *surveyor) checkExposure(ctx context.Context) error {
	e := s.found.Existing
	usesSchema, err := s.db.holds(ctx, roleUsesSchema, AnonymousRole, e.Name.Schema)
	if err != nil || !usesSchema {
		return err
	}
	// If another role creates the tables, its defaults show in the next survey.
	defaults, err := s.texts(ctx, revokeDefaults, AnonymousRole, e.Name.Schema)
	if err != nil {
		return err
	}
	exists := map[table.Name]bool{e.Name: e.OID != 0, e.Name.Offsets(): e.hasOffsets()}
	for _, name := range []table.Name{e.Name, e.Name.Offsets()} {
		isExposed := len(defaults) > 0
		if exists[name] {
			isExposed, err = s.isExposed(ctx, name)
		}
		if err != nil {
			return err
		}
		if !isExposed {
			continue
		}
		s.found.Exposed = append(s.found.Exposed, name.String())
		if exists[name] {
			s.found.Revokes = append(s.found.Revokes, "REVOKE ALL ON "+name.SQL()+" FROM "+AnonymousRole+";")
		}
	}
	// A worker fills a table as soon as it has created it, so revoking the privileges afterwards would be too late.
	if s.lacksTable() {
		s.found.Revokes = append(s.found.Revokes, defaults...)
	}
	return nil
}

// isExposed reports whether AnonymousRole has a privilege on an existing table that row-level security lets it use.
// TRUNCATE is left out, because the API does not offer it.
func (s *surveyor) isExposed(ctx context.Context, name table.Name) (bool, error) {
	for command := range strings.SplitSeq(table.TablePrivileges, ", ") {
		isGranted, err := s.db.holds(ctx, roleMayOnTable, AnonymousRole, name.SQL(), command)
		if err != nil {
			return false, err
		}
		if !isGranted {
			continue
		}
		isDenied, err := s.db.holds(ctx, isKeptOut, AnonymousRole, name.SQL(), command)
		if err != nil {
			return false, err
		}
		if !isDenied {
			return true, nil
		}
	}
	return false, nil
}
