package spec

// This file reads the databases of a spec, and the export of a pipeline's results to one of them.

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Database is an entry of the databases section.
type Database struct {
	// Postgres says where to read the connection string of a PostgreSQL database.
	Postgres Secret
}

// Export describes the table that a pipeline's results are copied to. It is zero if the pipeline has no export.
type Export struct {
	// To names the entry of Spec.Databases. If the spec has only one database, that is the default.
	To string
	// Database is a copy of that entry.
	Database Database
	// Schema is the database schema of the table. If it is empty, the connection's search_path decides.
	Schema string
	// Table is a template for the name of the table, in which {topic} stands for the source topic. Load has already
	// replaced {size}.
	Table string
	// Create says whether aggrun creates the table and adds columns to it. The default is true.
	Create bool
}

// MaxTableName is the number of bytes that PostgreSQL keeps of the name of a schema, a table or a column.
const MaxTableName = 63

const topicPlaceholder = "{topic}"

// Enabled reports whether the pipeline has an export.
func (e Export) Enabled() bool { return e.Table != "" }

// TableOf returns the name of the table, without its schema, that gets the results of a source topic.
func (e Export) TableOf(topic string) string {
	return strings.ReplaceAll(e.Table, topicPlaceholder, topic)
}

// databases decodes the databases section. It returns nil if there is none.
func (d decoder) databases() (all map[string]Database) {
	for name := range entries(lookup(d.v, "databases")) {
		if all == nil {
			all = map[string]Database{}
		}
		all[name] = Database{Postgres: d.secret("databases", name, "postgres")}
	}
	return all
}

// export decodes the export of a pipeline, without its Database.
func (d decoder) export() (e Export) {
	if !lookup(d.v, "export").Exists() {
		return e
	}
	e.Create = true
	d.into(&e.To, "export", "to")
	d.into(&e.Table, "export", "table")
	d.into(&e.Create, "export", "create")
	// The schema is split off first, because a topic or a size may bring further dots into the table's name.
	if schema, table, hasSchema := strings.Cut(e.Table, "."); hasSchema {
		e.Schema = schema
		e.Table = table
	}
	return e
}

// withTables gives each size its own table, if export.table has the placeholder. first is the size of the pipeline's
// own window.
func (p Pipeline) withTables(first string) Pipeline {
	template := p.Export.Table
	if first == "" || !strings.Contains(template, sizePlaceholder) {
		return p
	}
	p.Export.Table = strings.ReplaceAll(template, sizePlaceholder, first)
	for i, r := range p.Rollups {
		p.Rollups[i].Table = strings.ReplaceAll(template, sizePlaceholder, r.Name)
	}
	return p
}

// joinDatabases fills in the database of each export, and reports those that name none of the spec's.
func joinDatabases(s *Spec, r *report) {
	names := slices.Sorted(maps.Keys(s.Databases))
	for i := range s.Pipelines {
		p := &s.Pipelines[i]
		if !p.Export.Enabled() || r.torn {
			continue
		}
		if len(names) == 1 {
			p.Export.To = cmp.Or(p.Export.To, names[0])
		}
		database, isDeclared := s.Databases[p.Export.To]
		switch to := p.Export.To; {
		case isDeclared:
			p.Export.Database = database
		case len(names) == 0:
			r.add(p.Pos("export"), p.path("export"), "needs a database. Declare one at the top of the spec, as in "+
				"`databases: {%s: {postgres: {env: DATABASE_URL}}}`", cmp.Or(to, "main"))
		case to == "":
			r.add(p.Pos("export"), p.path("export.to"), "is missing, and the spec has several databases; expected %s",
				alternatives(names))
		default:
			r.add(p.Pos("export.to"), p.path("export.to"), "found %q, which is not declared under databases; expected %s%s",
				to, alternatives(names), didYouMean(Suggest(to, names)))
		}
	}
}

// refuseExport reports an export that does not fit the pipeline's sink.
func refuseExport(p Pipeline, refuse func(path, format string, args ...any)) {
	if !p.Export.Enabled() {
		return
	}
	if p.Sink.Format == FormatInflux {
		refuse("export", "cannot read results in line protocol. Write %s, or remove export",
			p.Advise(advice.Set("sink.format", string(FormatJSON))))
	}
	if strings.Contains(p.Export.Table, topicPlaceholder) && !strings.Contains(p.Sink.Topic, topicPlaceholder) {
		refuse("export.table", "found {topic}, but sink.topic does not have it, so a result may belong to several "+
			"topics. Remove the placeholder, or use it in both")
	}
	if p.Export.Table == "aggrun_offsets" {
		refuse("export.table", "is the name of the table in which exports store their offsets. Choose another name")
	}
	names := []string{p.Export.Schema}
	for _, size := range p.Sizes() {
		names = append(names, size.Export.TableOf(""))
	}
	for _, name := range names {
		if len(name) > MaxTableName {
			refuse("export.table", "the name %q has %d bytes, but PostgreSQL allows at most %d", name, len(name), MaxTableName)
		}
	}
}
