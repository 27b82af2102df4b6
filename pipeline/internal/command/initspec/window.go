package initspec

// This file chooses a window that suits the rate.

import (
	"slices"
	"time"
)

// wantedRows is how many rows a window should have of each source, for its statistics to say something.
const wantedRows = 10

// The choices of size and grace, from the least.
var (
	sizes  = []time.Duration{time.Second, 10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour}
	graces = []time.Duration{time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 30 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour}
)

// window is the choice of the window.
type window struct {
	size, grace time.Duration
	perSecond   float64 // rows; 0: the sample does not tell
	shortened   bool    // the topic's retention allows no more
}

func (p *proposal) chooseWindow() {
	behind := disorder(p.stamps)
	p.grace = first(graces, func(d time.Duration) bool { return d >= behind })
	p.perSecond, p.size = rateOf(p.stamps), time.Minute
	if p.perSecond > 0 {
		each := p.perSecond / float64(p.sources())
		p.size = first(sizes, func(d time.Duration) bool { return d.Seconds()*each >= 0.9*wantedRows })
	}
	for p.retention > 0 && 4*(p.size+p.grace) > p.retention && p.size+p.grace > sizes[0]+graces[0] {
		if p.shortened = true; p.grace > p.size || p.size == sizes[0] {
			p.grace = graces[slices.Index(graces, p.grace)-1]
		} else {
			p.size = sizes[slices.Index(sizes, p.size)-1]
		}
	}
}

// first returns the first choice that is enough, or else the last.
func first(choices []time.Duration, enough func(time.Duration) bool) time.Duration {
	if i := slices.IndexFunc(choices, enough); i >= 0 {
		return choices[i]
	}
	return choices[len(choices)-1]
}

// sources estimates among how many series the rows are divided.
func (p *proposal) sources() int {
	if !p.hasSeries() && len(p.groupBy) == 0 {
		if len(p.candidates) > 0 && p.candidates[0].score > 1 {
			return p.candidates[0].values
		}
		return 1
	}
	labels := map[*row]string{}
	for _, c := range p.columns {
		for _, v := range c.cells {
			if c.role == label && c.numbers == 0 && !c.path.needsWithin() && len(v.text) <= maxLabel {
				labels[v.row] += v.text + "\x00"
			}
		}
	}
	series := map[string]bool{}
	for _, text := range labels {
		series[text] = true
	}
	return max(len(series), 1)
}

// rateOf returns the rows per second. Each partition has its own span, since the sample has equally many
// records of each.
func rateOf(stamps []stamp) (perSecond float64) {
	by := map[int32][]time.Time{}
	for _, s := range stamps {
		by[s.partition] = append(by[s.partition], s.at)
	}
	for _, times := range by {
		slices.SortFunc(times, time.Time.Compare)
		rows := len(times)
		times = slices.CompactFunc(times, time.Time.Equal)
		var gaps []float64
		for i := 1; i < len(times); i++ {
			gaps = append(gaps, times[i].Sub(times[i-1]).Seconds())
		}
		slices.Sort(gaps)
		if n := len(gaps); n >= 20 { // a pause or a wrong clock says nothing about the rate
			pause := 10 * gaps[n-3]
			gaps = slices.DeleteFunc(gaps, func(g float64) bool { return g > pause && g > time.Minute.Seconds() })
		}
		span := 0.0
		for _, g := range gaps {
			span += g
		}
		if span > 0 {
			perSecond += float64(rows) / float64(len(times)) * float64(len(gaps)) / span
		}
	}
	return perSecond
}
