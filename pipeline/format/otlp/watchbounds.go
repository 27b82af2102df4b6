package otlp

import (
	"fmt"
	"hash/maphash"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds histograms with different bounds that group_by pools.
//
// Say that two pods have each measured 10 values below 1, and that their bounds are 1, 2 and 1, 5. The pooled buckets
// for 1, 2, 5 and +Inf are then 20, 10, 10 and 20, although all four should be 20.

// mostBoundsShown limits the bounds that a warning lists for each of the two series.
const mostBoundsShown = 20

// pools remembers one histogram of each set of series that share their groups.
type pools struct {
	fields  []stream.GroupInput // what group_by reads of a row, by slot
	decoder *decoder            // of these fields
	one     stream.Batch
	last    map[uint64]pooledHistogram // by the hash of the metric's name and the fields
	hash    maphash.Hash
}

// pooledHistogram describes the buckets of a data point that pass where.
type pooledHistogram struct {
	series, bounds uint64 // hashes
	shown          string // the bounds, for a message
}

func newPools(fields []stream.GroupInput) (_ *pools, err error) {
	p := &pools{fields: fields, last: map[uint64]pooledHistogram{}}
	var columns []stream.Column
	for slot, f := range fields {
		columns = append(columns, stream.Column{Path: f.Path, Form: f.Form, Slot: slot})
		p.one.Texts = append(p.one.Texts, [][]byte{nil})
	}
	p.decoder, err = Records{Histograms: true}.newDecoder(format.Request{Columns: columns})
	return p, err
}

// poolOf returns a hash of the group of a row in the record that was split, and false if the row has no group.
func (p *pools) poolOf(row int, name, origin string) (uint64, bool) {
	p.one.Arena = p.one.Arena[:0]
	if p.decoder.DecodeRow(row, 0, &p.one) != nil {
		return 0, false
	}
	p.hash.Reset()
	maphash.WriteComparable(&p.hash, [2]string{name, origin})
	for slot, f := range p.fields {
		value := p.one.Texts[slot][0]
		if f.Form == stream.Entries {
			value = stream.GroupValue(value).AppendWithout(nil, f.Without)
		}
		maphash.WriteComparable(&p.hash, string(value))
	}
	return p.hash.Sum64(), true
}

// compareBounds appends a warning if the data point with the rows from..to-1 is pooled with another series that has
// other bounds. Every histogram ends with the bucket +Inf, so the group of that row stands for the whole point.
func (w *watcher) compareBounds(found []format.Warning, from, to int, origin string, passes format.RowTest) []format.Warning {
	var bounds []string
	for i := from; i < to; i++ {
		if w.series.DecodeRow(i, 0, &w.one) != nil {
			return found
		}
		if w.text(boundSlot) != nil && passes(w.tests, i) {
			bounds = append(bounds, string(stream.GroupValue(w.text(boundSlot)).AppendString(nil)))
		}
	}
	metric := metricOf(string(w.text(nameSlot)))
	pool, ok := w.pools.poolOf(to-1, metric, origin)
	if !ok || bounds == nil {
		return found
	}
	this := pooledHistogram{
		series: w.seriesHash(),
		bounds: maphash.String(w.hash.Seed(), strings.Join(bounds, " ")),
		shown:  words.List(bounds, mostBoundsShown),
	}
	other, known := w.pools.last[pool]
	if known && other.series != this.series && other.bounds != this.bounds {
		w.pools = nil
		return append(found, format.Warning{
			Code: finding.HistogramBoundsMixed,
			Message: fmt.Sprintf("series of the histogram %s with different bucket bounds are added up: one has %s, and "+
				"another has %s. A bucket counts only the series that have its bound, so those that are not shared are too low.",
				metric, other.shown, this.shown),
			Action: "Give all producers the same bounds, keep these series apart with group_by, " +
				"or select the shared bounds with the where setting.",
			Attrs: []any{"metric", metric},
		})
	}
	if len(w.pools.last) == maxWatched {
		clear(w.pools.last)
	}
	w.pools.last[pool] = this
	return found
}
