package spec

import (
	"fmt"
	"slices"
	"strings"
)

// This file decodes without, which leaves names out of the grouping, like "without" in PromQL.

// without decodes the field without, and applies it to groups, the entries of group_by. It returns the entries that
// remain, and the names listed in without, sorted and without repetitions.
func (d decoder) without(groups []string) (kept, names []string) {
	names = d.groupNames("without")
	for i, name := range names {
		path := fmt.Sprintf("%s.without[%d]", d.path, i)
		if wrong := wrongWithout(name, groups); wrong != "" && !d.r.seen[path] {
			d.r.add(d.at.at[path], path, "%s", wrong)
		}
	}
	kept = slices.DeleteFunc(groups, func(g string) bool { return slices.Contains(names, g) })
	return kept, slices.Compact(slices.Sorted(slices.Values(names)))
}

// wrongWithout says why a name removes nothing from the groups, or else returns "".
func wrongWithout(name string, groups []string) string {
	var entries []string
	for _, g := range groups {
		if _, ok := EntryOf(g, name); g == name || ok && !strings.ContainsAny(name, "*[") {
			return ""
		}
		if object, ok := strings.CutSuffix(g, ".*"); ok {
			entries = append(entries, "`"+object+"."+name+"`")
		}
	}
	switch {
	case len(groups) == 0:
		return "has no effect without group_by. Remove it, or group by all entries of an object, such as tags.*"
	case strings.ContainsAny(name, "*["):
		return fmt.Sprintf("found %q, but globs and array elements are not supported here. List each entry by its name",
			name)
	case entries != nil && Suggest(name, groups) == "" && !strings.Contains(name, "."):
		return fmt.Sprintf("found %q, but an entry must be prefixed with the name of its object, as in %s",
			name, alternatives(entries))
	}
	return fmt.Sprintf("found %q, which is not in group_by (%s). Name one of those fields, or an entry of one of "+
		"those objects%s",
		name, strings.Join(groups, ", "), didYouMean(Suggest(name, groups)))
}

// EntryOf returns the entry that name, an item of without, removes from group, an item of group_by. For example,
// EntryOf("tags.*", "tags.pod") returns "pod" and true. ok is false if group does not end in ".*", or if name is not an
// entry of that object.
func EntryOf(group, name string) (entry string, ok bool) {
	object, isObject := strings.CutSuffix(group, ".*")
	entry, ok = strings.CutPrefix(name, object+".")
	return entry, isObject && ok && entry != ""
}
