package initspec

// This file chooses a window that suits the rate.

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// wantedRows is how many rows a window should have of each source, for its statistics to say something.
const wantedRows = 10

// The choices of size and grace, from the least.
var (
	sizes  = []time.Duration{time.Second, 10 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour, 6 * time.Hour, 24 * time.Hour}
	graces = []time.Duration{2 * time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour}
)

// window is the choice of the window.
type window struct {
	size, grace time.Duration   // a grace of 0 stands for the default
	delays      []time.Duration // the lags that some choice of grace would cover, in ascending order
	usualGrace  time.Duration   // would do for most rows; 0: the default
	perSecond   float64         // rows; 0: the sample does not tell
	shortened   bool            // the topic's retention allows no more
}

func (p *proposal) chooseWindow() {
	stamps := p.countedStamps()
	p.perSecond, p.size = rateOf(stamps), time.Minute
	if p.perSecond > 0 {
		each := p.perSecond / float64(p.sources())
		p.size = first(sizes, func(d time.Duration) bool { return d.Seconds()*each >= 0.9*wantedRows })
	}
	p.chooseGrace(stamps)
	for p.exceedsRetention() && (p.size > sizes[0] || p.grace > 0) {
		p.shortened = true
		switch {
		case p.grace <= p.size && p.size > sizes[0]:
			p.size = sizes[slices.Index(sizes, p.size)-1]
		case p.grace > graces[1]:
			p.grace = graces[slices.Index(graces, p.grace)-1]
		default:
			p.grace = 0
		}
	}
}

// exceedsRetention reports whether the topic keeps its records too briefly for the window. The default grace gives way
// to retention, down to a second.
func (p *proposal) exceedsRetention() bool {
	return p.retention > 0 && 4*(p.size+max(p.grace, time.Second)) > p.retention
}

// countedStamps returns the times of the rows that unique does not drop. No window has to wait for the others.
func (p *proposal) countedStamps() (stamps []stamp) {
	if !p.deduplicates() || !p.hasFlatRows() || p.timeField == "" {
		return p.stamps
	}
	for i := range p.rows {
		r := &p.rows[i]
		if at, ok := p.times[r]; ok && !p.copies[r] {
			stamps = append(stamps, stamp{r.of.Partition, at})
		}
	}
	return stamps
}

// chooseGrace allows for the longest lag in the sample, apart from those that no choice of grace would cover.
func (p *proposal) chooseGrace(stamps []stamp) {
	p.delays = slices.DeleteFunc(lags(stamps), func(lag time.Duration) bool { return lag > maxDisorder })
	p.grace = p.graceFor(slices.Max(p.delays), stamps)
	p.usualGrace = p.graceFor(p.delays[int(mostRows*float64(len(p.delays)))], stamps)
}

// graceFor returns 0 if the default grace covers a lag, and otherwise a choice that covers it twice.
func (p *proposal) graceFor(lag time.Duration, stamps []stamp) time.Duration {
	// If times are cut to the minute, records for 12:00 keep coming until 12:01. The event time stands still meanwhile,
	// so the partition may count as idle, and the clock would close the window.
	var standstill time.Duration
	hasSeconds := slices.ContainsFunc(stamps, func(s stamp) bool { return !s.at.Equal(s.at.Truncate(time.Minute)) })
	if !hasSeconds {
		standstill = time.Minute
	}
	if lag+standstill <= p.defaultGrace() {
		return 0
	}
	return first(graces, func(d time.Duration) bool { return d >= 2*lag+standstill })
}

func (w window) defaultGrace() time.Duration { return spec.Window{Size: w.size}.DefaultGrace() }

// rowsLaterThan counts the sampled rows that have a longer delay.
func (w window) rowsLaterThan(delay time.Duration) int {
	inTime, _ := slices.BinarySearch(w.delays, delay+1)
	return len(w.delays) - inTime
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
