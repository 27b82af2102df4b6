package initspec

// This file offers a choice among the changes of a database table. An update repeats the whole row.

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/specwriter"
)

// debezium is the title of the envelope of changes.
const debezium = "Debezium"

// writeChanges offers a where. Only the user knows whether an update is a new reading or repeats an event.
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
	s.Comment("Each insert (c), update (u) and row of a snapshot (r) counts, so a sum or count includes a row again " +
		"with every update. Uncomment this line to use only inserts.")
	s.Offer("where", "'"+strings.ReplaceAll(op, "'", "''")+` == "c"'`)
}
