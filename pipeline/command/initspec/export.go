package initspec

// This file writes the export to PostgreSQL, as settings if a table was asked for, and otherwise as comments.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// withExport returns the spec with an export to a table, unless that is "". The checks have seen the spec without it,
// so init does not connect to the database.
func (p *proposal) withExport(table string) (string, error) {
	text := p.write()
	if table == "" {
		return text, nil
	}
	reported := mistakesIn(text)
	p.exportTable = table
	text = p.write()
	for _, mistake := range mistakesIn(text) {
		if !slices.Contains(reported, mistake) {
			return "", fmt.Errorf("--export: %s", mistake)
		}
	}
	return text, nil
}

// mistakesIn returns why a spec cannot be loaded or compiled, without the positions.
func mistakesIn(text string) (messages []string) {
	loaded, err := spec.LoadYAML("proposed", []byte(text))
	if err == nil {
		_, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	}
	mistakes, ok := errors.AsType[spec.Errors](err)
	if err != nil && !ok {
		return []string{err.Error()}
	}
	for _, m := range mistakes {
		messages = append(messages, m.Msg)
	}
	return messages
}

func (p *proposal) writeExport(s *specwriter.Spec) {
	if p.exportTable != "" {
		s.Comment("The results are copied to this table in PostgreSQL. aggrun creates the table, but not its schema.")
		s.Set("export", specwriter.Scalar(p.exportTable))
		return
	}
	// The suffix keeps the name apart from that of a table whose changes the topic holds.
	table := strings.ReplaceAll(shortened(p.name()), "-", "_") + "_results"
	s.Comment("To copy the results to a table in PostgreSQL, uncomment export and databases.")
	s.Offer("export", specwriter.Scalar(table))
}

func (p *proposal) writeDatabases(s *specwriter.Spec) {
	s.Comment("For the export, plan and run need DATABASE_URL, such as postgres://USER:PASSWORD@HOST/DATABASE.")
	const database = "{main: {postgres: {env: DATABASE_URL}}}"
	if p.exportTable != "" {
		s.Set("databases", database)
	} else {
		s.Offer("databases", database)
	}
}

// shortened cuts a name in ASCII, so that PostgreSQL takes it even with a prefix and a number.
func shortened(name string) string {
	return name[:min(len(name), spec.MaxTableName-len("increase_")-len("_999"))]
}

// canBeColumn reports whether the table of an export can have a group with this name.
func canBeColumn(name string) bool {
	isReserved := slices.Contains(planner.ExportColumns(), name) || slices.Contains(planner.SystemColumns(), name)
	return !isReserved && len(name) <= spec.MaxTableName
}
