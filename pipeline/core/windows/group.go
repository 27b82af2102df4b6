package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/serieschecks"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the name that the results of a group get. A group is the records that have the same values of group_by.
// If the spec also has series, each series of a group is a group of its own here.

// groupDetails is what only some groups need beside their entry in the index: those of counters, gauges and sessions,
// and those that cache their names.
type groupDetails struct {
	id groupID
	// cachedName is nil until the group's first result needs its name.
	cachedName *groupName
	// watchVerdict lets package serieschecks remember that it does not watch this series, which saves looking it up.
	watchVerdict serieschecks.Mark
}

// groupName is what a result says about its group.
type groupName struct {
	values []stream.GroupValue
	key    string // the key of the result's record: the values as a JSON array
}

// detailsOf returns the details of a group, and makes them if necessary.
func (ix *groupIndex) detailsOf(g groupNumber) *groupDetails {
	for len(ix.details) <= int(g) {
		ix.details = append(ix.details, nil)
	}
	if ix.details[g] == nil {
		ix.details[g] = &groupDetails{id: groupID(ix.id(g))}
	}
	return ix.details[g]
}

// idString returns the id of a group as a string that the caller may keep. It is "" for wholePane.
func (ix *groupIndex) idString(g groupNumber) string { return string(ix.detailsOf(g).id) }

// name returns the values of a group and the record key of its results.
func (id groupID) name() ([]stream.GroupValue, string) {
	values := id.values()
	return values, string(stream.GroupKey(values))
}

// name is like groupID.name, and caches its results.
func (d *groupDetails) name() ([]stream.GroupValue, string) {
	if d.cachedName == nil {
		values, key := d.id.name()
		d.cachedName = &groupName{values: values, key: key}
	}
	return d.cachedName.values, d.cachedName.key
}

// ResultKeyOf returns the record key of the results to which a row of the batch that was evaluated last belongs. The spec
// must have group_by.
func (s *Store) ResultKeyOf(source, row int) []byte {
	values := make([]stream.GroupValue, len(s.plan.Groups))
	for part := range values {
		values[part] = s.programs[source].groups[part].appendValue(nil, row)
	}
	return stream.GroupKey(values)
}

// nameBuffer is the memory for the names of groups that do not cache theirs. Each page of results uses it again.
type nameBuffer struct {
	values []stream.GroupValue // the values of all these groups
	key    []byte              // the key that is being built
}

// of returns the values of a group and the record key of its results. The values are valid until reset is called.
func (n *nameBuffer) of(ix *groupIndex, g groupNumber) ([]stream.GroupValue, string) {
	if g <= maxCachedNames {
		return ix.detailsOf(g).name()
	}
	firstValue := len(n.values)
	n.values = appendValues(n.values, ix.id(g))
	values := slices.Clip(n.values[firstValue:])
	n.key = stream.AppendGroupKey(n.key[:0], values)
	return values, string(n.key)
}

func (n *nameBuffer) reset() {
	clear(n.values) // They would keep the keys of the index in memory after it has replaced them.
	n.values = n.values[:0]
}
