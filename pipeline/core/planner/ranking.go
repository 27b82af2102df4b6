package planner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file compiles top.per, top.rank and top.ties. They apply to finished results, so no stored state depends on
// them. The rank is written like one more aggregate, after those of the spec, and has the type long.

// PerSetting is the path of top.per.
const PerSetting = "top.per"

// RankField returns the name under which results have their rank, or "" if they have none.
func (p *Plan) RankField() string {
	if p.Spec.Top == nil {
		return ""
	}
	return p.Spec.Top.Rank
}

// BreaksTies reports whether top orders results with the same value by their groups.
func (p *Plan) BreaksTies() bool { return p.Spec.Top != nil && p.Spec.Top.Ties == spec.TiesBreak }

// rankAggregate describes the rank for an Output. The plan must have one.
func (p *Plan) rankAggregate() stream.Aggregate {
	return stream.Aggregate{Name: p.Spec.Top.Rank, Text: "rank by " + p.Spec.Top.By, Numbers: true}
}

// compilePer finds the groups that top.per names. The plan must have top and group_by.
func (p *Plan) compilePer() (errs spec.Errors) {
	for i, name := range p.Spec.Top.Per {
		read, found := p.findGroup(name)
		if !found {
			errs = append(errs, p.Spec.Errorf(fmt.Sprintf("%s[%d]", PerSetting, i), "%s", p.notAGroup(name)))
			continue
		}
		read.Name = name
		p.TopPer = append(p.TopPer, read)
	}

	// The fields of window.keep come first, and are the same in all results of a span.
	for i := range p.Groups {
		isWhole := func(read ResultRead) bool { return read.Index == len(p.kept())+i && read.Entry == "" }
		if !slices.ContainsFunc(p.TopPer, isWhole) {
			return errs
		}
	}
	return append(errs, p.Spec.Errorf(PerSetting, "this names all groups, so each ranking would have only one result, "+
		"and top would keep them all. The field whose values you want to rank belongs in group_by, but not in per"))
}

// findGroup is like findInResult, but finds only groups and their entries. It also finds a group that has all entries
// of an object, as tags.* or as tags.
func (p *Plan) findGroup(name string) (ResultRead, bool) {
	written := p.Spec.Keys()
	for i, g := range p.ResultGroups() {
		if name == g.Name || name == written[i] || name+stream.AllEntries == written[i] {
			return ResultRead{Part: PartGroup, Index: i}, true
		}
	}
	read, found := p.findInResult(name)
	return read, found && read.Part == PartGroup && !isFieldGlob(read.Entry)
}

// notAGroup explains why top.per cannot have a name.
func (p *Plan) notAGroup(name string) string {
	groups := p.Spec.Keys()
	if slices.Contains(p.Spec.Without, name) {
		return "without removes " + name + " from the groups, so the results cannot be ranked separately by it. " +
			"Remove it from one of the two"
	}
	if isFieldGlob(name) {
		return fmt.Sprintf("found %q, but globs are not supported here. List each group or entry by its name", name)
	}
	cause := fmt.Sprintf("%s is not a group%s; the results are grouped by %s. ", name, DidYouMean(name, groups),
		strings.Join(groups, ", "))
	for _, group := range groups {
		if object, ok := stream.ObjectOf(group); ok && !strings.HasPrefix(name, "$") {
			return cause + fmt.Sprintf("If it is an entry of %s, write %s.%s. Otherwise, add it to group_by", object, object, name)
		}
	}
	return cause + "To get a ranking for each value of a field, add that field to group_by too"
}

// checkRank finds another field of the results that has the name of the rank. The operations of fields that the spec
// does not list are found once these fields are known (see checkNames).
func (p *Plan) checkRank() spec.Errors {
	name := p.RankField()
	if name == "" {
		return nil
	}
	other, isTaken := p.takenBesideRank()[name]
	fields, _ := p.fieldsInSpec()
	if place, found := p.FindOperation(name, fields); found {
		other = p.Operations[place.Operation].Name + " of " + fields[place.Source][place.Field].Path
		isTaken = true
	}
	if !isTaken {
		return nil
	}
	return spec.Errors{p.Spec.Errorf("top.rank", "this name is already used by %s. The rank is a new field of the "+
		"results, so choose another name for it. To say what the results are ranked by, use top.by", other)}
}

// SlicesKeepRankings reports whether the hashes in where follow from the groups in top.per. All results that compete
// with each other are then in the same slice (slices.go).
func (p *Plan) SlicesKeepRankings() bool {
	var groups []string
	for _, read := range p.TopPer {
		name := p.Spec.Keys()[read.Index]
		if read.Entry != "" {
			name = strings.TrimSuffix(name, "*") + read.Entry
		}
		groups = append(groups, name)
	}
	mixesSources := p.OneSink() && !slices.Contains(groups, metaTopic)
	first := p.slicerWithin(p.Sources[0], groups).found
	for _, source := range p.Sources {
		slicing := p.slicerWithin(source, groups).found
		differs := slicing.Hashes != first.Hashes || !slices.Equal(slicing.Basis, first.Basis)
		if slicing.Splitting != "" || mixesSources && differs {
			return false
		}
	}
	return true
}
