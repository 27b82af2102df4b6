package initspec

// This file chooses among the changes of a database table. An update repeats the whole row.

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
)

// debezium is the title of the envelope of changes.
const debezium = "Debezium"

// updatesPerInsert is the most that a table of events has, such as orders whose status changes. A table with
// more holds the latest reading of each thing.
const updatesPerInsert = 10

// writeChanges writes a where that chooses the kinds of change.
func (p *proposal) writeChanges(s *specwriter.Spec) {
	if p.envelope != debezium {
		return
	}
	column := p.byName[append(slices.Clone(p.readings[:len(p.readings)-1]), step{key: "op"}).name()]
	if column == nil {
		return
	}
	op, ok := p.reference(column)
	if !ok {
		return
	}
	kinds := map[string]int{}
	for _, v := range column.cells {
		kinds[v.text]++
	}
	where := func(test string) { s.Set("where", "'"+strings.ReplaceAll(op, "'", "''")+" "+test+"'") }
	switch {
	case kinds["u"] > updatesPerInsert*kinds["c"]:
		s.Comment(`Most changes are updates (u), so each counts as a reading. A sum or count would include a row ` +
			`once per update, so keep only inserts (c) for those.`)
		where(`in ["c", "u"]`)
	case kinds["c"] > 0:
		s.Comment(`Only inserts (c) are used, so each row counts once. If updates (u) are new readings, `+
			`write %s in ["c", "u"].`, op)
		where(`== "c"`)
	case kinds["r"] > 0:
		s.Comment(`Inserts (c) and the rows of a snapshot (r) are used, but not updates (u). Each further snapshot ` +
			`counts all rows again.`)
		where(`in ["c", "r"]`)
	}
}
