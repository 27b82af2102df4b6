package specfields

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file has the texts of an export's settings. They are empty if the pipeline has no export.

// databaseText names the database, and where its connection string is read.
func databaseText(p spec.Pipeline) string {
	if !p.Export.Enabled() {
		return ""
	}
	return p.Export.To + " " + p.Export.Database.Postgres.String()
}

// tablesText lists the tables of all window sizes, each once.
func tablesText(p spec.Pipeline) string {
	var tables []string
	for _, size := range p.Sizes() {
		tables = append(tables, strings.TrimPrefix(p.Export.Schema+"."+size.Export.Table, "."))
	}
	return strings.Join(slices.Compact(tables), ", ")
}

func createsTableText(p spec.Pipeline) string {
	if !p.Export.Enabled() {
		return ""
	}
	return fmt.Sprint(p.Export.Create)
}
