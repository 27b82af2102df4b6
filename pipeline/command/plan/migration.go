package plan

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// This file writes the SQL that `aggrun schema tables` prints.

// Migration returns the SQL that creates the tables of one database, as `aggrun schema tables` prints it. plans are all those
// of the specs, since they decide which topics a pattern takes. With o.Offline, the schemas of topics come from o.Schemas.
func Migration(ctx context.Context, cfg supervisor.Config, plans []*planner.Plan, o MigrationOptions) (string, error) {
	versions := slices.DeleteFunc(versionsOf(plans), func(v *version) bool {
		return !v.Spec.Export.Enabled() || v.Spec.Export.To != o.Database
	})
	if err := findSchemas(ctx, cfg, versions, plans, o); err != nil {
		return "", err
	}
	m := &migration{role: o.Role}
	for _, v := range versions {
		m.add(v)
	}
	return m.text(), nil
}

func findSchemas(ctx context.Context, cfg supervisor.Config, versions []*version, plans []*planner.Plan, o MigrationOptions) error {
	if o.Offline {
		w, err := newOffline(plans, nil, o.Schemas)
		if err != nil {
			return err
		}
		return w.inspect(ctx, versions)
	}
	_, err := inspecting(ctx, cfg, plans, func(ctx context.Context, in *supervisor.Inspector) (map[*version]preflight.Report, error) {
		for _, v := range versions {
			if _, err := in.Schemas(v.Plan); err != nil {
				return nil, supervisor.Named(v.Plan, err)
			}
		}
		w := &online{Inspector: in, tails: map[string]*cluster.Tail{}}
		return w.check(ctx, versions)
	})
	return err
}

// migration collects the tables of one database.
type migration struct {
	role    string // who gets the privileges; if it is empty, the grants are comments
	tables  []*exportTable
	remarks []string // about pipelines as a whole
}

func (m *migration) add(v *version) {
	for _, f := range v.findings {
		if isError(f) {
			m.remark("The tables of pipeline %s may be incomplete, because it has an error: %s", v.Spec.Name, f.Text())
			break
		}
	}
	if v.hasTablePerTopic() && v.hasPatterns() {
		m.remark("Pipeline %s needs a table %s for each topic that its patterns match. Only the topics that are known now "+
			"have one below.", v.Spec.Name, v.Spec.Export.Table)
	}
	for _, t := range v.exportTables() {
		if t.isUnnamed {
			continue
		}
		if err := cmp.Or(t.name.Check(), table.CheckWidth(t.columns)); err != nil {
			m.remark("Table %s is left out, because %v.", t.name, err)
			continue
		}
		i := slices.IndexFunc(m.tables, func(other *exportTable) bool { return other.name == t.name })
		if i < 0 {
			m.tables = append(m.tables, t)
		} else {
			m.tables[i].merge(t)
		}
	}
}

func (v *version) hasPatterns() bool {
	for _, s := range v.Spec.Sources {
		if len(patterns(s)) > 0 {
			return true
		}
	}
	return false
}

func (m *migration) remark(format string, args ...any) {
	m.remarks = append(m.remarks, fmt.Sprintf(format, args...))
}

func (m *migration) text() string {
	var paragraphs []string
	for _, remark := range m.remarks {
		paragraphs = append(paragraphs, comment(remark))
	}
	for _, name := range m.offsets() {
		paragraphs = append(paragraphs, comment("How far each sink has been exported. All exports to a schema share this table.")+
			table.CreateOffsets(name)+"\n")
	}
	for _, t := range m.tables {
		paragraphs = append(paragraphs, createText(t))
	}
	if len(m.tables) > 0 {
		paragraphs = append(paragraphs, m.grantsText())
	}
	return strings.Join(paragraphs, "\n")
}

// offsets returns the table of offsets in each schema.
func (m *migration) offsets() (names []table.Name) {
	for _, t := range m.tables {
		if !slices.Contains(names, t.name.Offsets()) {
			names = append(names, t.name.Offsets())
		}
	}
	return names
}

func createText(t *exportTable) string {
	text := comment("The results of " + list(t.sinks) + ".")
	const mostDoubts = 10
	for _, doubt := range t.doubts[:min(len(t.doubts), mostDoubts)] {
		text += comment(doubt)
	}
	if more := len(t.doubts) - mostDoubts; more > 0 {
		text += comment(fmt.Sprintf("This leaves out %s.", words.Plural(more, "similar remark")))
	}
	return text + strings.Join(table.Create(t.name, t.columns), "\n") + "\n"
}

func (m *migration) grantsText() string {
	role := cmp.Or(m.role, "aggrun")
	var grants []string
	for _, offsets := range m.offsets() {
		if offsets.Schema != "" {
			grants = append(grants, table.GrantOnSchema("USAGE", offsets.Schema, role))
		}
		grants = append(grants, table.Grant(table.OffsetsPrivileges, offsets, role))
	}
	for _, t := range m.tables {
		grants = append(grants, table.Grant(table.TablePrivileges, t.name, role))
	}
	const heading = "The privileges that workers need if export.create is false."
	if m.role != "" {
		return comment(heading) + strings.Join(grants, "\n") + "\n"
	}
	text := comment(heading + " Pass --role to get them as statements.")
	for _, grant := range grants {
		text += "-- " + words.Line(grant) + "\n"
	}
	return text
}

// comment returns a text as an SQL comment of several short lines. Names in it may come from records, and a line break
// in one of them must not end the comment.
func comment(text string) string {
	const width = 100
	var b strings.Builder
	line := "--"
	for word := range strings.FieldsSeq(words.Line(text)) {
		if line != "--" && len(line)+1+len(word) > width {
			b.WriteString(line + "\n")
			line = "--"
		}
		line += " " + word
	}
	return b.String() + line + "\n"
}
