package plan

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out about the deployed spec from its fingerprint. That has only a hash of each
// aspect, but a guess can be checked against it.

// differsIn names the aspects in which v differs from the deployed version.
func (d *deployed) differsIn(v *version) []string { return d.differsFrom(d.inItsOrder(v.Spec)) }

// differsFrom needs p to have its sources in the deployed order, as inItsOrder returns it.
func (d *deployed) differsFrom(p spec.Pipeline) []string {
	fingerprint := checkpoint.FingerprintOf(p)
	ofUpgrade := []string{checkpoint.OtherRelease}
	if d.fingerprint.RaisesDefaultGroups(fingerprint) && !specfields.SetsMaxGroups(p) {
		ofUpgrade = append(ofUpgrade, specfields.HashMaxGroups)
	}
	return without(fingerprint.Changed(d.fingerprint), ofUpgrade)
}

// inItsOrder returns p with its sources in the order of the deployed version, on which that one's hashes depend.
func (d *deployed) inItsOrder(p spec.Pipeline) spec.Pipeline {
	p, _ = checkpoint.InOrderOf(p, d.settings)
	return p
}

// otherSettings names what differs beside the aspects.
func (d *deployed) otherSettings(v *version) []string {
	p, reordered := checkpoint.InOrderOf(v.Spec, d.settings)
	names := checkpoint.SettingsOf(p).Changed(d.settings)
	if reordered {
		names = append(names, checkpoint.OrderOfSources)
	}
	return names
}

func (d *deployed) isOf(v *version) bool { return len(d.differsIn(v))+len(d.otherSettings(v)) == 0 }

// namesSameTopics reports whether the deployed version is known to have the names and patterns of v.
func (d *deployed) namesSameTopics(v *version) bool { return namesSameTopics(d.settings, v) }

func namesSameTopics(s checkpoint.Settings, v *version) bool {
	p, _ := checkpoint.InOrderOf(v.Spec, s)
	return s != checkpoint.Settings{} && !slices.Contains(checkpoint.SettingsOf(p).Changed(s), specfields.HashTopics)
}

// grace returns that of the deployed version, if it differs from p's and is a usual one.
func (d *deployed) grace(p spec.Pipeline) (time.Duration, bool) {
	p = d.inItsOrder(p)
	if !slices.Contains(d.differsFrom(p), specfields.HashGrace) {
		return 0, false
	}
	p.Window.GraceUnset = false
	for _, p.Window.Grace = range graces() {
		if !slices.Contains(d.differsFrom(p), specfields.HashGrace) {
			return p.Window.Grace, true
		}
	}
	return 0, false
}

// graces are the values that grace usually has.
func graces() (all []time.Duration) {
	for _, unit := range []time.Duration{50 * time.Millisecond, time.Second, time.Minute, time.Hour} {
		for n := range 121 {
			all = append(all, time.Duration(n)*unit)
		}
	}
	return all
}

// mostGuessed limits the entries of derive and map that may be new: every subset of them is tried.
const mostGuessed = 10

// differsBeyondAdditions returns the aspects that still differ when p is without what it has gained:
// the aggregates and the rank that the last results do not have, and any such entries of derive and map.
func (d *deployed) differsBeyondAdditions(p spec.Pipeline, results []string) []string {
	p = d.inItsOrder(p)
	p.Aggregates = slices.DeleteFunc(slices.Clone(p.Aggregates), func(a spec.Named) bool { return !slices.Contains(results, a.Name) })
	slices.SortFunc(p.Aggregates, func(a, b spec.Named) int { return slices.Index(results, a.Name) - slices.Index(results, b.Name) })
	if p.Top != nil && !slices.Contains(results, p.Top.Rank) {
		withoutRank := *p.Top
		withoutRank.Rank = ""
		p.Top = &withoutRank
	}
	var unseen []string
	for _, s := range p.Sources {
		unseen = slices.AppendSeq(unseen, maps.Values(s.Map))
		for _, n := range s.Derive {
			unseen = append(unseen, n.Name)
		}
	}
	unseen = slices.DeleteFunc(sorted(unseen), func(name string) bool {
		return slices.Contains(results, name) || len(p.Operations) > 0 && slices.ContainsFunc(results, func(r string) bool {
			_, field, _ := strings.Cut(r, "_")
			if op, named := (stream.Naming{Template: p.Sink.Fields}).Split(r, p.Operations); op != "" && p.Sink.Fields != "" {
				field = named
			}
			return "_"+field == stream.OutputName("", name)
		})
	})
	least := d.differsFrom(withoutNames(p, unseen))
	for subset := range 1 << min(len(unseen), mostGuessed) {
		var names []string
		for i, name := range unseen {
			if subset>>i&1 == 1 {
				names = append(names, name)
			}
		}
		if aspects := d.differsFrom(withoutNames(p, names)); len(aspects) < len(least) {
			least = aspects
		}
	}
	return least
}

// withoutNames returns p without the entries of derive and map that define some names.
func withoutNames(p spec.Pipeline, names []string) spec.Pipeline {
	p.Sources = slices.Clone(p.Sources)
	for i := range p.Sources {
		s := &p.Sources[i]
		s.Derive = slices.DeleteFunc(slices.Clone(s.Derive), func(n spec.Named) bool { return slices.Contains(names, n.Name) })
		s.Map = maps.Clone(s.Map)
		maps.DeleteFunc(s.Map, func(_, to string) bool { return slices.Contains(names, to) })
	}
	return p
}

// windowText describes the deployed window, which differs from p's, by the length of its last result. Days and
// months vary in length, so it tries which of them has the deployed fingerprint. It is "" if it cannot tell.
func (d *deployed) windowText(p spec.Pipeline, length time.Duration) string {
	const day = 24 * time.Hour
	p = d.inItsOrder(p)
	next := p.Window
	if next.Kind() != spec.KindClock || length == 0 {
		return ""
	}
	days, months := length.Round(day), (length+14*day)/(730*time.Hour)
	for _, w := range []spec.Window{{Size: length}, {Size: days}, spec.NominalWindow(days), spec.NominalWindow(months * 31 * day)} {
		for _, w.Timezone = range []*time.Location{nil, next.Timezone} {
			w.Empty = next.Empty
			if p.Window = w; w.Size > 0 && !slices.Contains(d.differsFrom(p), specfields.HashWindow) {
				return windowText(w)
			}
		}
	}
	if length == next.Size || length >= day-time.Hour {
		return ""
	}
	return words.Duration(length)
}
