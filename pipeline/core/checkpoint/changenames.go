package checkpoint

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

// This file names the settings in which two versions differ, for messages.
//
// Only the hashes of the other version are known, and several settings share a hash: the one called "where" also covers
// unique. A message therefore names all of them, unless a guess at the other spec reproduces its hash. For example, if
// this spec with a unique.within of 10m instead of 1h has the other version's hash, only unique.within has changed.

// sharedHashes has the settings behind each hash whose own name would mislead. A setting that a spec does not have
// still counts, because the change may have removed it.
var sharedHashes = map[string]string{
	specfields.HashWhere:      "source.where, source.unique or source.missing",
	specfields.HashFields:     "fields, exclude_fields, format, key or within",
	specfields.HashGroups:     "group_by, without or series",
	specfields.HashWindow:     "window or max_gap",
	specfields.HashAggregates: "aggregates, baseline, having or top",
	specfields.HashTables:     "the rows of a lookup table", // No commit has the hash of rollups, which shares its name.
	specfields.HashSharedSink: "sink.topic (which source topics share a sink)",
}

// NameChanges turns the names of hashes, as the Changed methods return them, into those of settings. p is the spec of
// this version, or nil if it is not known, and other is the fingerprint of the other version.
func NameChanges(p *spec.Pipeline, other Fingerprint, hashes []string) []string {
	names := slices.Clone(hashes)
	for i, hash := range hashes {
		if shared, ok := sharedHashes[hash]; ok {
			names[i] = shared
		}
		if p == nil {
			continue
		}
		if hash == specfields.HashWhere && slices.ContainsFunc(p.Sources, hasUnique) {
			names[i] = "where, unique.by, unique.within or missing"
		}
		if hash == specfields.HashDerive && (tablesText(*p) != "" || slices.Contains(hashes, specfields.HashTables)) {
			names[i] = "derive or lookup"
		}
		if setting := guessChange(*p, other, hash); setting != "" {
			names[i] = setting
		}
	}
	return names
}

// ListChanges joins the result of NameChanges so that it can follow "differs in". The names may contain commas.
func ListChanges(names []string) string { return strings.Join(names, ", and in ") }

// StoredFingerprint returns the fingerprint in the commit that a position takes over, or zero if there is none.
func (pos *Position) StoredFingerprint() Fingerprint {
	if pos.commit == nil {
		return Fingerprint{}
	}
	return pos.commit.Fingerprint
}

func hasUnique(s spec.Source) bool { return s.Unique != nil }

// guessChange returns the one setting that explains why a hash differs, or "" if no guess fits.
func guessChange(p spec.Pipeline, other Fingerprint, hash string) string {
	fits := func(edit func(*spec.Pipeline)) bool {
		guess := p
		guess.Sources = slices.Clone(p.Sources)
		edit(&guess)
		aspect := aspectOf(hash)
		return hashOfAspect(aspect, guess) == other[aspect]
	}
	switch hash {
	case specfields.HashWhere:
		for i, s := range p.Sources {
			if fits(func(g *spec.Pipeline) { g.Sources[i].Where = "" }) {
				return "where"
			}
			if fits(func(g *spec.Pipeline) { g.Sources[i].Missing = nil }) {
				return "source.missing"
			}
			if !hasUnique(s) {
				continue
			}
			if fits(func(g *spec.Pipeline) { g.Sources[i].Unique = nil }) {
				return "unique"
			}
			unique := *s.Unique
			for _, within := range usualDurations(unique.Within) {
				unique.Within = within
				if fits(func(g *spec.Pipeline) { g.Sources[i].Unique = &unique }) {
					return "unique.within"
				}
			}
		}
	case specfields.HashWindow:
		for _, d := range usualDurations(p.MaxGap) {
			if fits(func(g *spec.Pipeline) { g.MaxGap = d }) {
				return "max_gap"
			}
			resize := func(g *spec.Pipeline) {
				if g.Window.Advance == g.Window.Size {
					g.Window.Advance = d
				}
				g.Window.Size = d
			}
			if fits(resize) {
				return "window"
			}
		}
	case specfields.HashAggregates:
		for _, baseline := range []spec.Baseline{spec.BaselineFirst, spec.BaselineZero} {
			if fits(func(g *spec.Pipeline) { g.Baseline = baseline }) {
				return "baseline"
			}
		}
		for i, s := range p.Sources {
			if fits(func(g *spec.Pipeline) { g.Sources[i].IgnoreStartTimes = !s.IgnoreStartTimes }) {
				return "format.start_times"
			}
		}
	}
	return ""
}

// usualDurations returns up to 120 seconds, minutes, hours and days, except for the current value of a setting.
func usualDurations[D ~int64](current D) []D {
	const second = 1000 * millisecond
	var all []D
	for _, unit := range []int64{second, 60 * second, 3600 * second, 86400 * second} {
		for n := range int64(121) {
			if d := D(n * unit); d != current {
				all = append(all, d)
			}
		}
	}
	return all
}
