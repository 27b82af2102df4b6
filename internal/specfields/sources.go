package specfields

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file matches the sources of two versions of a pipeline. Sources have no names, and their positions change when
// one is inserted or removed, so they are matched by their topics.

// Counterparts returns, for each old source, the index of the next source that it has become. That is the one with the
// same topics, or else one that shares a topic with it, or else the first that is left. A source that is removed gets
// an index of its own beyond the end of next.
func Counterparts(old, next []spec.Source) []int {
	const unmatched = -1
	counterparts := slices.Repeat([]int{unmatched}, len(old))
	for _, matches := range []func(a, b spec.Source) bool{sameTopics, shareTopic, func(_, _ spec.Source) bool { return true }} {
		for i := range old {
			for j := range next {
				if counterparts[i] == unmatched && !slices.Contains(counterparts, j) && matches(old[i], next[j]) {
					counterparts[i] = j
				}
			}
		}
	}
	for i := range counterparts {
		if counterparts[i] == unmatched {
			counterparts[i] = len(next) + i
		}
	}
	return counterparts
}

func sameTopics(a, b spec.Source) bool {
	return a.Regex == b.Regex && slices.Equal(slices.Sorted(slices.Values(a.Topics)), slices.Sorted(slices.Values(b.Topics)))
}

func shareTopic(a, b spec.Source) bool {
	return slices.ContainsFunc(a.Topics, func(topic string) bool { return slices.Contains(b.Topics, topic) })
}

// reorderedSources returns a change if the sources that both versions have are in another order. It names each source
// by its topics in the next version.
func reorderedSources(f Field, next []spec.Source, counterparts []int) []Change {
	kept := slices.DeleteFunc(slices.Clone(counterparts), func(j int) bool { return j >= len(next) })
	if slices.IsSorted(kept) {
		return nil
	}
	text := func(order []int) string {
		var names []string
		for _, j := range order {
			names = append(names, strings.Join(next[j].Topics, ", ")+next[j].Regex)
		}
		return "[" + strings.Join(names, "; ") + "]"
	}
	return []Change{{f, "sources", text(kept), text(slices.Sorted(slices.Values(kept)))}}
}
