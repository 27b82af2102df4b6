package declared

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file adds lookups, having and top to the schedules.
//
// With lookups, a row keeps its true group, but the worker gets only a device. Two chained tables lead from there back
// to the group, and the rows that where has to leave out get a device that no table has. So the judge needs no tables.

const (
	lookedUp      = "results with lookups"
	belowLeast    = "results that having leaves out"
	belowTop      = "results that top leaves out"
	tied          = "ties at the n-th place"
	emptied       = "spans that lose all their results"
	leftOutAtLoss = "results left out in schedules with a resume"
)

func TestSchedulesWithQueries(t *testing.T) {
	var counted figures
	defer counted.print()
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(20, 500),
		Failed: []uint64{
			4958, 7450, 13810, // --start did not notice a recreated topic if another one shared its sink
			15109, 18665, // a restart stretched the range of a record from the future over those that were applied early
			3955, 6400, 7130, 8975, // faults of the judge
		},
		Events: seeds.From(500, lookedUp, belowLeast, belowTop, tied, emptied, leftOutAtLoss),
		Play: func(run *seeds.Schedule) error {
			s := draw(run, false, &counted)
			s.drawQueries(dice{rand.New(rand.NewPCG(run.Seed, 25))})
			return s.playAndJudge()
		},
	})
}

type queries struct {
	looksUp bool
	least   [2]int64 // the count that having asks for, by version; 0 if there is no having
	top     int      // top.n, by count; 0 if there is no top
}

func (w *world) drawQueries(d dice) {
	w.looksUp = !d.oneIn(3)
	if w.maxGroups == 0 && d.oneIn(2) {
		w.maxGroups = 3
	}
	if !w.looksUp || d.oneIn(2) {
		w.least = [2]int64{d.Int64N(6), 1 + d.Int64N(6)}
	}
	if w.maxGroups > 0 && !w.byPartition { // The spec refuses top otherwise.
		w.top = d.IntN(3)
	}
}

func (q *queries) filters() bool { return q.top > 0 || q.least != [2]int64{} }

// All devices move on to the next group at the beginning of each of these periods.
const (
	period  = 7 * second
	periods = 15
)

// deviceOf returns the device for which the tables give the group of a row.
func (w *world) deviceOf(r row) int64 {
	switch {
	case r.x < 0:
		return 3
	case w.follows: // The planner refuses dated groups for series in spans.
		return r.group
	}
	return (r.group + min(max(r.at-epoch, 0)/period, periods)) % 3
}

func (w *world) applyQueries(p *spec.Pipeline, version int) {
	if w.least[version] > 0 {
		p.Having = fmt.Sprint("count >= ", w.least[version])
	}
	if w.top > 0 {
		p.Top = &spec.Top{N: w.top, By: "count"}
	}
	if w.looksUp {
		p.Sources[0].Lookups = w.lookups()
		p.Sources[0].Where = "site.number != nil"
		p.Sources[0].Derive = []spec.Named{{Name: "g", Text: "number(site.number)"}}
	}
}

func (w *world) lookups() []spec.Lookup {
	var meters, sites [][]string
	for group := range int64(3) {
		site := fmt.Sprint("s", group)
		sites = append(sites, []string{site, fmt.Sprint(group)})
		meters = append(meters, []string{fmt.Sprint(group), "", site})
		for at := epoch + period; at <= epoch+periods*period && !w.follows; at += period {
			device := w.deviceOf(row{at: at, group: group})
			meters = append(meters, []string{fmt.Sprint(device), fmt.Sprint(at / second), site})
		}
	}
	meter := spec.Lookup{Name: "meter", Key: []spec.LookupKey{{Column: "id", Field: "device"}}}
	meter.Table = lookup.Of("meters.csv", []string{"id", "from", "site"}, meters...)
	if !w.follows {
		meter.Since = "from"
	}
	site := spec.Lookup{Name: "site", Key: []spec.LookupKey{{Column: "id", Field: "meter.site"}}}
	site.Table = lookup.Of("sites.csv", []string{"id", "number"}, sites...)
	return []spec.Lookup{meter, site}
}

// shown returns the sums that the results of a span have to show. checkChoice judges the groups without a result.
func (v *verdict) shown(sums map[int64]float64, results []written) map[int64]float64 {
	if !v.filters() {
		return sums
	}
	shown := maps.Clone(sums)
	maps.DeleteFunc(shown, func(group int64, _ float64) bool { return v.countOf(group, results) == 0 })
	return shown
}

func (v *verdict) countOf(group int64, results []written) int64 {
	if i := slices.IndexFunc(results, func(r written) bool { return v.groupOf(r) == group }); i >= 0 {
		return results[i].Count
	}
	return 0
}

// checkChoice checks which groups of a span have a result. In a group without one, the judge has counted only the
// records that cannot have been late.
func (v *verdict) checkChoice(results []written) error {
	least := max(v.least[0], v.least[1]) // Without a result, it is not known which version has decided the span.
	if len(results) > 0 {
		least = v.least[results[0].version]
	}
	kept := 0
	for group, count := range v.counts {
		ahead := 0
		for _, other := range v.counts {
			if other > count {
				ahead++
			}
		}
		want := int64(0)
		switch {
		case count < least:
			v.seen[belowLeast]++
		case v.top > 0 && ahead >= v.top:
			v.seen[belowTop]++
		default:
			want = count
			kept++
		}
		if got := v.countOf(group, results); got != want {
			return fmt.Errorf("its groups have the counts %v, and that of %d is written as %d, want %d", v.counts, group, got, want)
		}
	}
	v.noteChoice(kept)
	if len(v.counts) == 0 && v.empty && least == 0 {
		kept = 1
	}
	if len(results) != kept {
		return fmt.Errorf("it has %d results, want %d", len(results), kept)
	}
	return nil
}

func (v *verdict) noteChoice(kept int) {
	if v.top > 0 && kept > v.top {
		v.seen[tied]++
	}
	if kept == 0 && len(v.counts) > 0 {
		v.seen[emptied]++
	}
	if v.written != nil {
		v.seen[leftOutAtLoss] += len(v.counts) - kept
	}
}
