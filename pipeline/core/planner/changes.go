package planner

import (
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds sums over the changes of a database table. Such a record has the row before and after the
// change, and op, the kind of change. An update repeats the whole row, so a sum of after adds it again.

// ChangeSum is how a source adds up rows that are called after. Only records show whether they are changes.
type ChangeSum struct {
	Functions []string // that add up
	Envelope  string   // the path of the object with after, before and op, and a dot; "": the record
	Op        string   // how the source names op
	Subtracts bool     // it reads before
	Chooses   bool     // it tells inserts from updates
}

var afterInPath = regexp.MustCompile(`^(.*\.)?after\.`)

// ChangeSum returns false if the source reads nothing in an object called after, or if nothing is added up.
func (p *Plan) ChangeSum(source int) (sum ChangeSum, ok bool) {
	s := p.Sources[source]
	paths := s.pathsInRecord()
	i := slices.IndexFunc(paths, afterInPath.MatchString)
	if sum.Functions = p.addingFunctions(); i < 0 || sum.Functions == nil {
		return sum, false
	}
	sum.Envelope = afterInPath.FindStringSubmatch(paths[i])[1]
	op := sum.Envelope + "op"
	if sum.Op, ok = strings.CutPrefix(op, s.inRecord("")); !ok {
		sum.Op = stream.Outer + op
	}
	sum.Subtracts = slices.ContainsFunc(paths, func(path string) bool { return strings.HasPrefix(path, sum.Envelope+"before.") })
	sum.Chooses = slices.Contains(paths, op) && p.tellsChangesApart(s, op)
	return sum, true
}

// addingFunctions names the functions of the plan that add records up. Sums come before counts.
func (p *Plan) addingFunctions() []string {
	all := slices.Clone(p.Spec.Operations)
	for _, c := range p.Calls {
		all = append(all, c.name)
	}
	var sums, counts []string
	for _, name := range sortedSet(all) {
		switch t := TraitsOf(name); {
		case t.Repeats == functions.Added && t.Result == functions.Whole:
			counts = append(counts, name)
		case t.Repeats == functions.Added:
			sums = append(sums, name)
		}
	}
	return append(sums, counts...)
}

// tellsChangesApart reports whether op is a group, or an expression has the op of inserts or of updates. To
// leave out snapshots or deletions is no such choice.
func (p *Plan) tellsChangesApart(s *Source, op string) bool {
	isInsertOrUpdate := func(_ string, part expression.Part) bool {
		return slices.Contains([]string{`"c"`, `"u"`, `matches "c"`, `matches "u"`}, SymbolOf(part))
	}
	groups := func(g GroupColumn) bool {
		return s.inRecord(g.path) == op || slices.ContainsFunc(g.from, func(path string) bool { return s.inRecord(path) == op })
	}
	return p.hasPart(s, isInsertOrUpdate) || slices.ContainsFunc(s.Groups, groups)
}

// pathsInRecord returns within and all that the results need, as paths from the record.
func (s *Source) pathsInRecord() []string {
	paths := []string{s.inRecord("")}
	needed, _ := stream.SplitChecked(s.columns)
	for _, c := range needed {
		paths = append(paths, s.inRecord(c.Path))
	}
	for _, sel := range slices.Concat(s.take, s.arrays) {
		paths = append(paths, s.inRecord(sel.text))
	}
	return paths
}

// inRecord returns the path from the record of a name inside the source.
func (s *Source) inRecord(name string) string {
	if path, outer := strings.CutPrefix(name, stream.Outer); outer || s.Spec.Within == "" {
		return path
	}
	return s.Spec.Within + "." + name
}
