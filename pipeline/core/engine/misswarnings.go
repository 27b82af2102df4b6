package engine

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file words the misses of lookups.

// MissWarnings returns the warnings about the committed misses that TakeMisses has not taken.
func (w *Worker) MissWarnings() (warnings []finding.Finding) {
	for _, m := range w.firstSize().misses {
		for _, lack := range m.Lacks {
			f := lack.Warning(w.firstSize().plan.Spec)
			instead := "for " + words.Plural(lack.Rows, "record") + lookedUpBy(lack.Lookup) + "."
			warnings = append(warnings, f.Quoting(lack.records(), instead))
		}
	}
	return warnings
}

// lookedUpBy names the fields of a lookup's key, for a message that must not show their values.
func lookedUpBy(l *planner.Lookup) string {
	if len(l.Spec.Key) == 0 {
		return ""
	}
	var fields []string
	for _, k := range l.Spec.Key {
		fields = append(fields, k.Field)
	}
	return ", looked up by their " + strings.Join(fields, " and ")
}

// Warning words the misses.
func (l *Lack) Warning(p spec.Pipeline) finding.Finding {
	table := l.Lookup.Spec
	if l.Column != "" {
		return finding.New(finding.LookupMisses, "Lookup %s found an empty cell in column %s of %s %s Aggregates that compute "+
			"with the cell leave such records out. %s.",
			table.Name, l.Column, table.File, l.records(), cureOfEmptyCell(table)).
			Titled("Aggregates need cells that are empty in a lookup table").At(p, l.Lookup.Path).Keyed(l.Lookup.Path + "." + l.Column)
	}
	effect := "so aggregates leave those values out"
	if l.Lookup.InWhere {
		effect = "so where may filter them out"
	} else if l.Lookup.InGroups {
		effect = "so they may be grouped under null"
	}
	cure := "Add rows for them, with the keys spelled exactly as in the records"
	if len(table.Key) == 0 {
		cure = "Add a row that applies earlier"
	}
	return finding.New(finding.LookupMisses, "Lookup %s found no row in %s %s The table's columns are missing in such records, "+
		"%s. %s.", table.Name, table.File, l.records(), effect, cure).
		At(p, l.Lookup.Path).Keyed(l.Lookup.Path)
}

func cureOfEmptyCell(table spec.Lookup) string {
	if table.Since != "" {
		return "Fill in the cell or add rows for the time that it covers"
	}
	return "Fill in the cell"
}

// records ends a sentence with the number of the misses and their keys.
func (l *Lack) records() string {
	if l.Rows == 0 {
		return "for earlier records of the open windows, " + l.replayed.describe(l.Lookup) + "."
	}
	text := "for " + words.Plural(l.Rows, "record") + ", " + l.fresh.describe(l.Lookup) + "."
	others := slices.DeleteFunc(slices.Clone(l.replayed), func(k missedKey) bool { return slices.Contains(l.fresh, k) })
	if len(others) > 0 {
		text += " The same goes for earlier records, " + others.describe(l.Lookup) + "."
	}
	return text
}

// describe returns a phrase such as `with the key "m1" (line 7)`.
func (keys missedKeys) describe(l *planner.Lookup) string {
	var examples []string
	for _, k := range keys {
		place := ""
		if k.row != join.None {
			place = fmt.Sprint("line ", l.Spec.Table.Line(int(k.row)))
		} else if l.Index.Has([]byte(k.key)) {
			place = "before its first " + l.Spec.Since
		}
		switch {
		case place == "":
			examples = append(examples, join.ShowKey(k.key))
		case k.key != join.NoKey:
			examples = append(examples, join.ShowKey(k.key)+" ("+place+")")
		case k.row != join.None:
			examples = append(examples, "on "+place)
		default:
			examples = append(examples, "from "+place)
		}
	}
	if len(l.Spec.Key) == 0 {
		return strings.Join(examples, ", ")
	}
	return "with " + words.Choose(len(examples), "the key", "keys such as") + " " + strings.Join(examples, ", ")
}
