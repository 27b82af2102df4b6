package eval

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
)

// This file simulates a site: what it really consumes in each hour, and what its devices report. It knows nothing of
// how aggrun counts.

const (
	midnight = 1767225600 // when the simulation begins
	hours    = 5 * 24
)

// reading is one record. Its time is in seconds since the simulation began.
type reading struct {
	at, value float64 // the record has no value if it is NaN
	id        int
}

type site struct {
	*rand.Rand
	truth    []float64 // by hour
	readings []reading
}

// newSite has a load of 0.5 to 1.5 kW, which changes each hour, and a meter that is read each minute.
func newSite(seed uint64) *site {
	s := &site{Rand: rand.New(rand.NewPCG(seed, 44)), truth: make([]float64, hours)}
	for h := range s.truth {
		s.truth[h] = s.between(0.5, 1.5)
	}
	s.poll(42256, every(60))
	return s
}

func (s *site) between(low, high float64) float64 { return low + (high-low)*s.Float64() }

func every(seconds float64) func() float64 { return func() float64 { return seconds } }

// used is the consumption up to a time.
func (s *site) used(at float64) (sum float64) {
	for h, load := range s.truth[:int(at/3600)+1] {
		sum += load * min(at/3600-float64(h), 1)
	}
	return sum
}

// poll replaces the readings by those of a meter that begins at some value.
func (s *site) poll(first float64, interval func() float64) {
	s.readings = nil
	for at := 3.0; at < hours*3600; at += interval() {
		s.readings = append(s.readings, reading{at: at, value: first + s.used(at)})
	}
}

// steady makes the load constant.
func (s *site) steady() {
	for h := range s.truth {
		s.truth[h] = 1
	}
}

// inside is the index of a reading well inside an hour, if the meter is read each minute.
func (s *site) inside(hour int) int { return 60*hour + 10 + s.IntN(35) }

// lastOf is the index of the last reading of an hour.
func lastOf(hour int) int { return 60*hour + 59 }

// misread changes n readings from an index on.
func (s *site) misread(from, n int, to func(float64) float64) {
	for i := from; i < min(from+n, len(s.readings)); i++ {
		s.readings[i].value = to(s.readings[i].value)
	}
}

func as(v float64) func(float64) float64    { return func(float64) float64 { return v } }
func plus(d float64) func(float64) float64  { return func(v float64) float64 { return v + d } }
func times(f float64) func(float64) float64 { return func(v float64) float64 { return v * f } }

// glitches misreads n readings in a row, in every 13th hour.
func (s *site) glitches(n int, to func(float64) float64) {
	for h := 7; h < hours; h += 13 {
		s.misread(s.inside(h), n, to)
	}
}

// replace lets the meter go on from another value, right after a reading.
func (s *site) replace(after int, value float64) {
	s.misread(after+1, len(s.readings), plus(value-s.readings[after].value))
}

// restarts restarts the meter again and again, after so many readings.
func (s *site) restarts(life func() int) {
	s.replace(0, 0)
	s.readings[0].value = 0
	for i := life(); i < len(s.readings); i += life() {
		s.replace(i, 0)
	}
}

// inBytes makes the meter a counter of 32 bits, with so many bytes for each kWh.
func (s *site) inBytes(scale float64) {
	s.misread(0, len(s.readings), func(v float64) float64 { return math.Mod(math.Floor(v*scale), 1<<32) })
	for h := range s.truth {
		s.truth[h] *= scale
	}
}

// silent removes the readings of the hours [from, to).
func (s *site) silent(from, to int) {
	s.readings = slices.DeleteFunc(s.readings, func(r reading) bool { return float64(from) <= r.at/3600 && r.at/3600 < float64(to) })
}

// offline is silent. What the meter counts meanwhile cannot be known before it is back.
func (s *site) offline(from, to int) {
	s.silent(from, to)
	for h := from; h < to; h++ {
		s.truth[to], s.truth[h] = s.truth[to]+s.truth[h], 0
	}
}

// off ends the consumption in the hours [from, to).
func (s *site) off(from, to int) { clear(s.truth[from:to]) }

// add adds another meter, with the same load.
func (s *site) add(first float64) {
	for _, r := range s.readings {
		s.readings = append(s.readings, reading{r.at + 1, r.value - 42256 + first, 1})
	}
	for h := range s.truth {
		s.truth[h] *= 2
	}
}

func isPeak(hour int) bool { return 17 <= hour%24 && hour%24 < 21 }

func (s *site) onlyPeak() {
	for h := range s.truth {
		if !isPeak(h) {
			s.off(h, h+1)
		}
	}
}

// jobs replaces the meter by two jobs in each hour. Each counts from 0, and reports three times.
func (s *site) jobs() {
	s.readings = nil
	for job := range 2 * hours {
		for i, share := range []float64{0.4, 0.9, 1} {
			s.readings = append(s.readings, reading{float64(1800*job + 600 + 60*i), share * s.truth[job/2] / 2, job})
		}
	}
}

// events replaces the meter by a counter that is sent at each event, about five times in an hour.
func (s *site) events() {
	s.readings = nil
	clear(s.truth)
	for at := 0.0; at < hours*3600; at += 720 * s.ExpFloat64() {
		s.readings = append(s.readings, reading{at: at, value: float64(len(s.readings))})
		s.truth[int(at/3600)]++
	}
}

// power replaces the meter by a plug that reports the load itself.
func (s *site) power(seconds float64) {
	s.poll(0, every(seconds))
	for i, r := range s.readings {
		s.readings[i].value = s.truth[int(r.at/3600)]
	}
}

// onChange leaves only the readings that differ from the one before.
func (s *site) onChange() {
	s.readings = slices.CompactFunc(s.readings, func(a, b reading) bool { return a.value == b.value })
}

// clock adds a device that uses nothing, so that time goes on while the others are silent.
func (s *site) clock() {
	for h := range hours {
		s.readings = append(s.readings, reading{at: float64(3600*h + 1800), id: 99})
	}
}

// lines returns the records, with values of three decimals.
func (s *site) lines() string {
	slices.SortStableFunc(s.readings, func(a, b reading) int { return cmp.Compare(a.at, b.at) })
	var b []byte
	for _, r := range s.readings {
		b = strconv.AppendFloat(append(b, `{"t":`...), math.Round((midnight+r.at)*1000)/1000, 'f', -1, 64)
		b = strconv.AppendInt(append(b, `,"id":`...), int64(r.id), 10)
		b = strconv.AppendBool(append(b, `,"peak":`...), isPeak(int(r.at/3600)))
		if !math.IsNaN(r.value) {
			b = strconv.AppendFloat(append(b, `,"v":`...), math.Round(r.value*1000)/1000, 'f', -1, 64)
		}
		b = append(b, "}\n"...)
	}
	return string(b)
}
