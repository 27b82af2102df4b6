package specfields

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/spec"
)

// This file has the canonical texts of lookups.

// ofLookups returns a row with a value for each lookup of a source. Its path is lookup.NAME, followed by suffix.
func ofLookups(suffix, holds string, effect Effect, hash string, text func(spec.Lookup) string) row[spec.Source] {
	return row[spec.Source]{Field: Field{Path: "lookup" + suffix, Holds: holds, Impact: Impact{effect, hash}}, values: func(s spec.Source) (all []Value) {
		for _, l := range s.Lookups {
			all = append(all, Value{Path: "lookup." + l.Name + suffix, Text: text(l), name: l.Name, lookup: suffix != ""})
		}
		return all
	}}
}

// LookupText says how a lookup finds its row.
func LookupText(l spec.Lookup) string {
	var keys []string
	for _, k := range l.Key {
		keys = append(keys, k.Column+": "+k.Field)
	}
	text := "key {" + strings.Join(keys, ", ") + "}"
	if l.Since != "" {
		text += " since " + l.Since
	}
	return text
}

// rowsText tells the contents of tables apart.
func rowsText(l spec.Lookup) string {
	if l.Table == nil {
		return ""
	}
	return fmt.Sprintf("%s (digest %.12s)", words.Plural(l.Table.Len(), "row"), l.Table.Digest())
}
