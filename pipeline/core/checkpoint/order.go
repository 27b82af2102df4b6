package checkpoint

import (
	"fmt"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file recognizes a version of the spec that lists the same things in another order. A commit stores only hashes
// of the spec that made it: the Fingerprint for the parts that change results, and the Settings for topics and sinks.
// Among the Settings, topicsHash covers which topics each source reads.
//
// The order of sources changes no result, but it is in the hashes that commits store: each hash lists the sources from
// first to last. Those hashes cannot change, because workers of different releases compare them during a rolling
// upgrade. So the reader of a commit works out the order that its writer had. For example, a spec with the sources
// [b, a] finds a commit whose hash of topics is that of [a, b]. It then compares the commit's fingerprint with that of
// its own sources in the order [a, b], and finds that nothing else has changed.

// OrderOfSources is what a Takeover names as changed if both versions have the same topics in the same sources, but
// list these sources in another order.
const OrderOfSources = "the order of sources"

// mostReordered is the length of the longest list whose orders are tried. Seven items have 13,699 arrangements. More
// would take long, and would make it likely that one of them has the wanted 32-bit hash by chance.
const mostReordered = 7

// arrangements yields each way to choose some of n items in some order, as a list of their indexes. The list is valid
// until the next one is yielded. There are none if n exceeds mostReordered.
func arrangements(n int) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		if n <= mostReordered {
			extendArrangement(make([]int, 0, n), n, yield)
		}
	}
}

// extendArrangement yields all arrangements of n items that begin with chosen and are longer. It returns false once
// yield has asked to stop.
func extendArrangement(chosen []int, n int, yield func([]int) bool) bool {
	for i := range n {
		if slices.Contains(chosen, i) {
			continue
		}
		longer := append(slices.Clip(chosen), i)
		if !yield(longer) {
			return false
		}
		if !extendArrangement(longer, n, yield) {
			return false
		}
	}
	return true
}

// arranged returns a new list with the items whose indexes order lists.
func arranged[T any](items []T, order []int) []T {
	all := make([]T, len(order))
	for position, i := range order {
		all[position] = items[i]
	}
	return all
}

// storedOrder finds the sources of the version that stored some settings among those of p, which may have further ones.
// It returns their indexes in p, in the order of that version. It returns nil if one of them has no source with the
// same topics in p, or if p has too many sources to try.
func storedOrder(p *spec.Pipeline, stored Settings) []int {
	// The hashed text has a line for each source, so the lines can be made once and hashed in any order.
	lines := make([][]byte, len(p.Sources))
	for i := range lines {
		oneSource := spec.Pipeline{Sources: p.Sources[i : i+1]}
		lines[i] = []byte(settings[topicsSetting].text(oneSource))
	}
	h := fnv.New32a()
	for order := range arrangements(len(lines)) {
		h.Reset()
		for _, i := range order {
			h.Write(lines[i])
		}
		if max(h.Sum32(), 1) == stored.topicsHash() { // As in SettingsOf, a hash is never 0.
			return order
		}
	}
	return nil
}

// InOrderOf returns p with its sources in the order of the version that stored some settings, and true, if that version
// has the same topics in the same sources but in another order. Otherwise it returns p as it is. The hashes of the
// result can be compared with those of that version.
func InOrderOf(p spec.Pipeline, stored Settings) (spec.Pipeline, bool) {
	if len(p.Sources) < 2 || SettingsOf(p).topicsHash() == stored.topicsHash() {
		return p, false
	}
	order := storedOrder(&p, stored)
	if len(order) < len(p.Sources) { // No order fits, or p has further sources.
		return p, false
	}
	p.Sources = arranged(p.Sources, order)
	return p, true
}

// reorderings is the cache of fingerprintInOrderOf, so that the orders are tried once for all commits of a version. The
// key is the hash of that version's topics.
type reorderings map[uint32]*Fingerprint

// fingerprintInOrderOf returns the fingerprint that the spec of r would have with its sources in the order of the
// version that stored some settings. It returns nil unless that version has the same sources in another order.
func (known reorderings) fingerprintInOrderOf(r Rules, stored Settings) *Fingerprint {
	if !r.Sources.several() || stored.topicsHash() == r.Settings.topicsHash() {
		return nil
	}
	f, ok := known[stored.topicsHash()]
	if ok {
		return f
	}
	if inStoredOrder, reordered := InOrderOf(*r.Sources.Spec, stored); reordered {
		f = new(FingerprintOf(inStoredOrder))
	}
	known[stored.topicsHash()] = f
	return f
}

// alignSources rewrites the metadata of commits in place, so that their hashes differ from those of this version where
// the source of their topic has changed, and not where it has only moved. The result is for reading, and is never
// committed.
func (r Rules) alignSources(commits map[stream.Partition]Committed) {
	if !r.Sources.several() {
		return
	}
	withOtherTopics := map[stream.Partition]*Checkpoint{}
	for p, commit := range commits {
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err == nil && commit.Offset >= 0 && stored.Settings.topicsHash() != r.Settings.topicsHash() {
			withOtherTopics[p] = &stored
		}
	}
	split := r.splitSources(withOtherTopics)
	known := reorderings{}
	for p, stored := range withOtherTopics {
		// A snapshot of an earlier release does not describe its contents, and is recognized by its label. The label is
		// checked against the fingerprint as it was stored, which therefore has to stay.
		needsStoredFingerprint := !stored.Snapshot().IsZero() && !stored.Snapshot().Described
		inStoredOrder := known.fingerprintInOrderOf(r, stored.Settings)
		if inStoredOrder != nil && !needsStoredFingerprint {
			// A stored hash that equals inStoredOrder[i] becomes r.Fingerprint[i]. Any other one still differs from it.
			for i := range stored.Fingerprint {
				stored.Fingerprint[i] ^= inStoredOrder[i] ^ r.Fingerprint[i]
			}
		}
		// The state of a source that was split into several cannot continue. Its frame, which is the hash of its
		// groups, series, event time and windows, is made to match no source, as if the groups had changed.
		if split[p] {
			identity := stored.Identity()
			identity.Frame = ^identity.Frame
			stored.Sections[SectionIdentity] = identity.Section()
		}
		commit := commits[p]
		commit.Metadata = stored.Encode(commit.Offset)
		commits[p] = commit
	}
}

// nameReordering corrects what the takeovers of positions report as changed. If the hash of the topics differs only
// because the sources are in another order, they name OrderOfSources instead.
func (r Rules) nameReordering(positions []Position) {
	known := reorderings{}
	for i := range positions {
		pos := &positions[i]
		if pos.Takeover == nil || known.fingerprintInOrderOf(r, pos.Checkpoint.Settings) == nil {
			continue
		}
		if at := slices.Index(pos.Takeover.Changed, specfields.HashTopics); at >= 0 {
			pos.Takeover.Changed[at] = OrderOfSources
		}
	}
}

// keyLists are the lists of a spec whose order does matter, because stored groups and series are identified by their
// values in that order.
var keyLists = []struct {
	name       string                         // of the field in the spec
	identifies string                         // what has these values as its key, for a message
	of         func(*spec.Pipeline) *[]string // returns a pointer to the list, through which it can be replaced
}{
	{"group_by", "results", func(p *spec.Pipeline) *[]string { return &p.GroupBy }},
	{"series", "the stored series", func(p *spec.Pipeline) *[]string { return &p.Series }},
}

// reorderedKeys returns a sentence for a refusal, with its separator, if the version with the stored fingerprint has one
// of the keyLists in another order. A user who has only sorted a list would not see the difference without it. In all
// other cases it returns "".
func (r Rules) reorderedKeys(stored Fingerprint) string {
	groups := aspectOf(specfields.HashGroups) // the index of the hash that covers both lists
	if r.Sources.Spec == nil || stored[groups] == r.Fingerprint[groups] {
		return ""
	}
	for _, list := range keyLists {
		guess := *r.Sources.Spec // a copy, in which each order of the list is tried
		own := *list.of(&guess)
		for order := range arrangements(len(own)) {
			if len(order) < len(own) {
				continue
			}
			old := arranged(own, order)
			*list.of(&guess) = old
			if FingerprintOf(guess)[groups] == stored[groups] {
				return fmt.Sprintf("The order of %s has changed from %s to %s, which changes the keys of %s, "+
					"so the open windows cannot continue. ",
					list.name, specfields.Sequence(old), specfields.Sequence(own), list.identifies)
			}
		}
	}
	return ""
}
