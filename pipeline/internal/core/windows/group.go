package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
)

// This file has the identity of a group, and the name that its results get. A group is the records that have the same
// values of group_by. If the spec also has series, each series of a group is a group of its own here.

// group identifies a group. The states of the group in all panes and partitions usually point to the same one.
type group struct {
	// id has the encoded values of the group.
	id groupID
	// cachedName is nil until the group's first result needs its name.
	cachedName *groupName
	// place is the index that the group had in the last run of rows in which it appeared (see grouper). The group of
	// a stay is in no run, and has the number of the stay here (see stays.begin).
	place int32
	// skipNameCache is true if there were so many groups already when this one appeared that it should not keep its name.
	skipNameCache bool
	// watchVerdict lets package symptoms remember that it does not watch this series, which saves looking it up.
	watchVerdict symptoms.Mark
}

// groupName is what a result says about its group.
type groupName struct {
	values []stream.GroupValue
	key    string // the key of the result's record: the values as a JSON array
}

// is reports whether two groups are the same. The pointers can differ, because the index of groups forgets them from time
// to time, and then makes them again. Two nil groups are the same too.
func (g *group) is(other *group) bool { return g == other || g.id == other.id }

// name returns the values of the group and the record key of its results, and caches both.
func (g *group) name() ([]stream.GroupValue, string) {
	if g.cachedName == nil {
		values := g.id.values()
		g.cachedName = &groupName{values: values, key: string(stream.GroupKey(values))}
	}
	return g.cachedName.values, g.cachedName.key
}

// nameBuffer is the memory for the names of groups that do not cache theirs. Each page of results uses it again.
type nameBuffer struct {
	values []stream.GroupValue // the values of all these groups
	ids    []byte              // copies of their ids, into which the values point
	key    []byte              // the key that is being built
}

// of returns the values of a group and the record key of its results. The values are valid until reset is called.
func (n *nameBuffer) of(g *group) ([]stream.GroupValue, string) {
	if !g.skipNameCache {
		return g.name()
	}
	// Values point into the bytes of an id, and g.id is a string, so it is copied first.
	firstValue := len(n.values)
	idStart := len(n.ids)
	n.ids = append(n.ids, g.id...)
	n.values = appendValues(n.values, n.ids[idStart:])
	values := slices.Clip(n.values[firstValue:])
	n.key = stream.AppendGroupKey(n.key[:0], values)
	return values, string(n.key)
}

func (n *nameBuffer) reset() {
	n.values = n.values[:0]
	n.ids = n.ids[:0]
}
