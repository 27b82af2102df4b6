package checkpoint

import (
	"fmt"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file recognizes a version of the spec that lists the same things in another order.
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
			extend(make([]int, 0, n), n, yield)
		}
	}
}

func extend(chosen []int, n int, yield func([]int) bool) bool {
	for i := range n {
		if slices.Contains(chosen, i) {
			continue
		}
		longer := append(slices.Clip(chosen), i)
		if !yield(longer) || !extend(longer, n, yield) {
			return false
		}
	}
	return true
}

func arranged[T any](items []T, order []int) []T {
	all := make([]T, len(order))
	for position, i := range order {
		all[position] = items[i]
	}
	return all
}

// topicsHash returns the hash that says which topics each source reads, or 0 if the commit has none.
func (s Settings) topicsHash() uint32 { return s[topicsSetting] }

// storedOrder returns the index in p of each source of the version that stored some settings, in the order of that
// version. It is nil unless p has a source with the same topics for each of them. p may have further sources.
func storedOrder(p *spec.Pipeline, stored Settings) []int {
	lines := make([][]byte, len(p.Sources))
	for i := range lines {
		lines[i] = []byte(settings[topicsSetting].text(spec.Pipeline{Sources: p.Sources[i : i+1]}))
	}
	h := fnv.New32a()
	for order := range arrangements(len(lines)) {
		h.Reset()
		for _, i := range order {
			h.Write(lines[i])
		}
		if max(h.Sum32(), 1) == stored.topicsHash() {
			return order
		}
	}
	return nil
}

// InOrderOf returns p with its sources in the order of the version that stored some settings, and true, if that
// version has the same topics in the same sources but in another order. Otherwise it returns p as it is.
func InOrderOf(p spec.Pipeline, stored Settings) (spec.Pipeline, bool) {
	if len(p.Sources) < 2 || SettingsOf(p).topicsHash() == stored.topicsHash() {
		return p, false
	}
	order := storedOrder(&p, stored)
	if len(order) < len(p.Sources) {
		return p, false
	}
	p.Sources = arranged(p.Sources, order)
	return p, true
}

// reorderings remembers, by the hash of their topics, the fingerprint that the own spec has in the order of some
// commits. The value is nil if these commits are not of a reordered spec.
type reorderings map[uint32]*Fingerprint

func (known reorderings) fingerprintInOrderOf(p Rules, stored Settings) *Fingerprint {
	if !p.Sources.several() || stored.topicsHash() == p.Settings.topicsHash() {
		return nil
	}
	f, ok := known[stored.topicsHash()]
	if ok {
		return f
	}
	if other, reordered := InOrderOf(*p.Sources.Spec, stored); reordered {
		f = new(FingerprintOf(other))
	}
	known[stored.topicsHash()] = f
	return f
}

// alignSources rewrites some commits, so that their hashes differ from those of this version where the source of
// their topic has changed, and not where it has only moved. The result is for reading, and is never committed.
func (p Rules) alignSources(commits map[stream.Partition]Committed) {
	if !p.Sources.several() {
		return
	}
	others := map[stream.Partition]*Checkpoint{}
	for id, c := range commits {
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err == nil && c.Offset >= 0 && k.Settings.topicsHash() != p.Settings.topicsHash() {
			others[id] = &k
		}
	}
	split, known := p.splitSources(others), reorderings{}
	for id, k := range others {
		// The label of a snapshot without a description is checked against the fingerprint as it was stored.
		labelled := !k.Snapshot().IsZero() && !k.Snapshot().Described
		if inStoredOrder := known.fingerprintInOrderOf(p, k.Settings); inStoredOrder != nil && !labelled {
			// A hash becomes the own one exactly if it equals that of the own spec in the stored order.
			for i := range k.Fingerprint {
				k.Fingerprint[i] ^= inStoredOrder[i] ^ p.Fingerprint[i]
			}
		}
		if split[id] {
			identity := k.Identity()
			identity.Frame = ^identity.Frame
			k.Sections[SectionIdentity] = identity.Section()
		}
		c := commits[id]
		c.Metadata = k.Encode(c.Offset)
		commits[id] = c
	}
}

// nameReordering says in the takeovers of some positions if only the order of sources makes the topics differ.
func (p Rules) nameReordering(positions []Position) {
	known := reorderings{}
	for i := range positions {
		pos := &positions[i]
		if pos.Takeover == nil || known.fingerprintInOrderOf(p, pos.Checkpoint.Settings) == nil {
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
	name, identifies string
	of               func(*spec.Pipeline) *[]string
}{
	{"group_by", "results", func(p *spec.Pipeline) *[]string { return &p.GroupBy }},
	{"series", "the stored series", func(p *spec.Pipeline) *[]string { return &p.Series }},
}

// reorderedKeys returns a clause for a refusal, with its separator, if the version with a fingerprint has one of the
// keyLists in another order. A user who has only sorted a list would not see the difference otherwise.
func (p Rules) reorderedKeys(stored Fingerprint) string {
	groups := aspectOf(specfields.HashGroups)
	if p.Sources.Spec == nil || stored[groups] == p.Fingerprint[groups] {
		return ""
	}
	for _, list := range keyLists {
		guess := *p.Sources.Spec
		own := *list.of(&guess)
		for order := range arrangements(len(own)) {
			if len(order) < len(own) {
				continue
			}
			old := arranged(own, order)
			*list.of(&guess) = old
			if FingerprintOf(guess)[groups] == stored[groups] {
				return fmt.Sprintf("the order of %s has changed from %s to %s, which changes the keys of %s, so the open windows cannot continue; ",
					list.name, specfields.Sequence(old), specfields.Sequence(own), list.identifies)
			}
		}
	}
	return ""
}
