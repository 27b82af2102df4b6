package otlp

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	metrics "go.opentelemetry.io/proto/slim/otlp/metrics/v1"
)

// redrawNumbers overwrites some of the numbers of eight bytes in a message, at any depth.
func redrawNumbers(r *rand.Rand, message []byte, of kind) {
	for f := (fields{message: message}); f.next(); {
		if inner := f.kindIn(of); inner >= flat {
			redrawNumbers(r, f.bytes(), inner)
		} else if f.tag&7 == fixed64 && (of == numberPoint || r.IntN(20) == 0) {
			binary.LittleEndian.PutUint64(message[f.end-8:], pick(r, drawWhole(r), math.Float64bits(drawDouble(r))))
		}
	}
}

// A decoder gets each record again and again, with other numbers, and sometimes with one other bit anywhere.
func TestRepeatedRecordsHaveTheJudgesRows(t *testing.T) {
	r, pairs := rand.New(rand.NewPCG(7, 8)), newPairs(t)
	longestRun := 0
	for i := range testsize.Seeds(300, 10_000) {
		p, value := pairs[i%len(pairs)], drawRecord(r)
		if r.IntN(3) == 0 {
			value = damage(r, value, metricsData)
		}
		for range 6 {
			p.compare(t, value)
			longestRun = max(longestRun, p.compareRuns(t, value))
			flipped := slices.Clone(value)
			if len(flipped) > 0 {
				flipped[r.IntN(len(flipped))] ^= 1 << r.IntN(8)
			}
			p.compare(t, flipped)
			redrawNumbers(r, value, metricsData)
		}
	}
	if longestRun < 5 {
		t.Errorf("DecodeRows has read at most %d rows at once", longestRun)
	}
}

// compareRuns checks that DecodeRows gives the same rows as DecodeRow, from each row of a record on. It returns the most
// rows that one call has read.
func (p pair) compareRuns(t *testing.T, value []byte) (longest int) {
	rows, _ := p.ours.Split(value)
	for from := range rows {
		n := min(rows-from, format.MaxRun)
		run := &stream.Batch{Times: slices.Repeat([]int64{7}, 1+n)}
		for range p.slots {
			run.Numbers = append(run.Numbers, slices.Repeat([]float64{-1}, 1+n))
			run.Texts = append(run.Texts, slices.Repeat([][]byte{[]byte("stale")}, 1+n))
		}
		done := p.ours.DecodeRows(from, n, 1, run)
		longest = max(longest, done)
		for i := range done {
			got, want := &stream.Batch{Times: run.Times[1+i:]}, newRow(p.slots)
			for slot := range p.slots {
				got.Numbers = append(got.Numbers, run.Numbers[slot][1+i:])
				got.Texts = append(got.Texts, run.Texts[slot][1+i:])
			}
			if err := p.ours.DecodeRow(from+i, 0, want); err != nil || !sameRow(got, want) {
				t.Fatalf("row %d of %q differs in a run from row %d on: %v", from+i, value, from, err)
			}
		}
	}
	return longest
}

// gaugeOf returns the message of a gauge with a data point for each state.
func gaugeOf(value float64, states ...string) []byte {
	g := &metrics.Gauge{}
	for _, state := range states {
		p := &metrics.NumberDataPoint{TimeUnixNano: uint64(1e18 + value), Value: &metrics.NumberDataPoint_AsDouble{AsDouble: value}}
		p.Attributes = append(p.Attributes, attribute("state", state))
		g.DataPoints = append(g.DataPoints, p)
	}
	return marshal(&metrics.Metric{Name: "cpu", Data: &metrics.Metric_Gauge{Gauge: g}})
}

func TestWhichMetricsFitALayout(t *testing.T) {
	r := reader{resource: &part{}}
	r.addMetric([]byte("lib"), gaugeOf(1, "idle", "user"))
	for name, c := range map[string]struct {
		scope   string
		message []byte
		fits    bool
	}{
		"other numbers":    {"lib", gaugeOf(2e9, "idle", "user"), true},
		"another scope":    {"bil", gaugeOf(1, "idle", "user"), false},
		"another order":    {"lib", gaugeOf(1, "user", "idle"), false},
		"another series":   {"lib", gaugeOf(1, "idle", "nice"), false},
		"a further series": {"lib", gaugeOf(1, "idle", "user", "nice"), false},
	} {
		if _, fits := r.layouts.find(0, []byte(c.scope), c.message); fits != c.fits {
			t.Errorf("%s: fits is %t", name, fits)
		}
	}
}

// A metric whose series keep changing is rarely learnt again, but it is once they have settled.
func TestLayoutsThatNeverFitAreRarelyReplaced(t *testing.T) {
	r := reader{resource: &part{}}
	seen := map[*layout]bool{}
	for i := range 10 * retryEvery {
		message := gaugeOf(1, string(rune(0x1000+i)))
		l, _ := r.layouts.find(0, nil, message)
		seen[l] = true
		r.addMetric(nil, message)
	}
	if len(seen) > 20 {
		t.Errorf("%d layouts were made", len(seen))
	}
	for range retryEvery {
		r.addMetric(nil, gaugeOf(1, "abc"))
	}
	if _, fits := r.layouts.find(0, nil, gaugeOf(2, "abc")); !fits {
		t.Error("the metric was not learnt again")
	}
}

// Two hosts take turns, with series whose messages have the same length. One of them keeps its layout.
func TestHostsDoNotReplaceEachOthersLayout(t *testing.T) {
	r := reader{resource: &part{}}
	r.addMetric(nil, gaugeOf(1, "sda"))
	first, _ := r.layouts.find(0, nil, gaugeOf(1, "sda"))
	for range 2 * retryEvery {
		r.addMetric(nil, gaugeOf(1, "sdb"))
		r.addMetric(nil, gaugeOf(1, "sda"))
	}
	if l, fits := r.layouts.find(0, nil, gaugeOf(1, "sda")); l != first || !fits {
		t.Error("the layout was replaced")
	}
}

// Once the memo is full, few metrics are learnt, and no layout stays in memory outside the memo.
func TestTooManyLayouts(t *testing.T) {
	r := reader{resource: &part{}, partSize: format.MaxMemo / 100}
	const scopes = 1000
	learnt := 0
	for i := range scopes {
		scope, message := []byte(strconv.Itoa(i)), gaugeOf(1, "idle")
		r.addMetric(scope, message)
		if _, fits := r.layouts.find(i, scope, message); fits {
			learnt++
		}
	}
	if learnt < 20 || learnt > scopes/10 {
		t.Errorf("%d layouts were learnt", learnt)
	}
	for _, l := range r.layouts.recent {
		if l == nil {
			continue
		}
		r.layouts.setKey(l.scope, l.message)
		if r.layouts.byKey.Get(r.layouts.key) != l {
			t.Errorf("the layout of scope %s is not in the memo", l.scope)
		}
	}
}
