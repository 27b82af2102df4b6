package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
	"github.com/aggrun/aggrun/spec"
)

// This file draws and judges having together with updates.every. checkOpen compares the partial results with the groups
// that qualify by their records, so it finds both a false alert and a missing one.

const (
	alertMadeFinal = "a partial result under having that is followed by its final one"
	alertAdded     = "schedules in which having reads an aggregate that is added to windows whose records have expired"
)

// TestPartialsWithHaving plays the schedules of TestPartials, and some of TestExpiredChanges, with a condition.
func TestPartialsWithHaving(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(10, 150),
		Events: seeds.From(150, partialResults, partialCarried, partialResumed, partialLeft, leftOutByHaving, alertMadeFinal,
			alertAdded),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawEarlyAlerts)
			s := w.script
			w.logf("having %q, then %q", s.spec.Having, s.rolledOut().spec.Having)
			err := report.verdict(run, w)
			s.noteIf(alertAdded, s.hasSnapshots() && s.snapshots.expiresAtAnyChange && w.continuedInPart)
			return err
		},
	})
}

func drawEarlyAlerts(seed uint64) *script {
	d := newDice(seed, 140)
	s := drawPartials(seed)
	if seed%4 == 0 {
		added := drawAddedAlert(d)
		added.judging = s.judging
		return added
	}
	s.drawAlerts(d)
	return s
}

// drawAlerts gives both specs a condition. A rollout may change it.
func (s *script) drawAlerts(d dice) {
	s.overResults = resultExpressions{}
	s.eachSpec(addExtremes)
	shape := d.Uint64()
	s.eachSpec(func(p *spec.Pipeline) {
		s.setAlert(p, drawAlert(newDice(shape, 0), p, 2))
		if d.chance(50) {
			shape = d.Uint64()
		}
	})
}

// drawAddedAlert returns a schedule whose rollout makes having read an aggregate that its open windows cannot get.
func drawAddedAlert(d dice) *script {
	s := drawExpiredChange(d.Uint64())
	s.overResults = resultExpressions{}
	*s.next = s.spec
	if !s.spec.Updates.Enabled() {
		s.setUpdates(d, spec.Updates{Every: time.Second})
	}
	addExtremes(s.next)
	s.setAlert(&s.spec, reaches("count", 2))
	s.setAlert(s.next, reaches("peak", 100))
	return s
}

// addExtremes puts its aggregates first, because the judge expects those that follow series at the end.
func addExtremes(p *spec.Pipeline) {
	for _, o := range extremes {
		p.Aggregates = slices.Concat([]spec.Named{{Name: o.name, Text: o.text}}, p.Aggregates)
	}
}

// alert is a condition that cannot become false again.
type alert struct {
	text       string
	expression resultExpression
}

func reaches(name string, limit float64) alert {
	outcome := name
	if name == "count" {
		outcome = "n"
	}
	return alert{fmt.Sprint(name, " >= ", limit), resultExpression{outcome: outcome, comparison: comparison{threshold: limit, ifReached: 1}}}
}

// drawAlert draws a condition with up to depth levels of and and or.
func drawAlert(d dice, p *spec.Pipeline, depth int) alert {
	if depth > 0 && d.chance(35) {
		a := drawAlert(d, p, depth-1)
		b := drawAlert(d, p, depth-1)
		operands := []resultExpression{a.expression, b.expression}
		both := alert{"(" + a.text + " and " + b.text + ")", resultExpression{allOf: operands}}
		either := alert{"(" + a.text + " or " + b.text + ")", resultExpression{anyOf: operands}}
		return pick(d, both, either)
	}
	if d.chance(20) {
		limit := pick(d, -1.0, 30, 300)
		return alert{fmt.Sprint("low < ", limit), resultExpression{outcome: "low", comparison: comparison{threshold: limit}}}
	}
	if d.chance(25) {
		return reaches("peak", pick(d, 0.0, 100, 600))
	}
	counts := []string{"count"}
	for _, n := range p.Aggregates {
		if slices.Contains([]string{"n", "nb", "hot", "kinds"}, n.Name) {
			counts = append(counts, n.Name)
		}
	}
	name := pick(d, counts...)
	limit := pick(d, 0.0, 2, 3, 5)
	a := reaches(name, limit)
	a.text = pick(d, a.text, fmt.Sprint(limit, " <= ", name), fmt.Sprintf("not (%s < %v)", name, limit))
	return a
}

func (s *script) setAlert(p *spec.Pipeline, a alert) {
	p.Having = a.text
	s.overResults[a.text] = a.expression
}

// qualifyingRecords returns how many records of a window belong to groups that meet having.
func (s *script) qualifyingRecords(w *window) (n int64) {
	groups := map[string][]sample{}
	for _, one := range w.samples {
		groups[one.group] = append(groups[one.group], one)
	}
	for _, samples := range groups {
		if s.spec.Having == "" || s.overResults[s.spec.Having].of(followedGroup{samples: samples}) == 1 {
			n += int64(len(samples))
		}
	}
	return n
}

// checkAlertsEnd checks that each partial result of a window that has become final was followed by a final one.
func (u *updatesJudge) checkAlertsEnd(j *sizeJudge, l *shardModel) {
	if l.script.spec.Having == "" {
		return
	}
	rows := u.tables[l].rows
	for id, r := range rows {
		if id.end > l.closed {
			continue
		}
		if !l.visible[id] {
			j.violate("%s: the partial result %s has got no final one", l.sink, valuesOf(r))
		}
		u.note(alertMadeFinal, 1)
		delete(rows, id)
	}
}

// checkAlertHasValues checks that no partial result is written while an aggregate in having has no value. The records
// cannot show that, because the judge knows those that the worker has never seen.
func checkAlertHasValues(j *sizeJudge, l *shardModel, r stream.Result) {
	p := l.script.spec
	peak := slices.IndexFunc(p.Aggregates, func(n spec.Named) bool { return n.Name == "peak" })
	if p.Having == reaches("peak", 100).text && !(r.Aggregates[peak] >= 100) {
		j.violate("%s: the partial result %s does not meet %s", l.sink, valuesOf(r), p.Having)
	}
}
