package otlp

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file looks at sample records for what would make results wrong silently: histograms that are left out, and two
// instrumentation scopes that write the same series. watchnames.go and watchbounds.go have two more checks.

// The columns that a watcher reads, by slot. The first three identify a series.
const (
	nameSlot = iota
	attributesSlot
	resourceSlot
	scopeSlot
	typeSlot
	boundSlot
)

var watchedColumns = []stream.Column{
	{Path: "name", Form: stream.Text, Slot: nameSlot}, {Path: "attributes", Form: stream.Entries, Slot: attributesSlot},
	{Path: "resource", Form: stream.Entries, Slot: resourceSlot}, {Path: "scope", Form: stream.Text, Slot: scopeSlot},
	{Path: "type", Form: stream.Text, Slot: typeSlot}, {Path: "attributes.le", Form: stream.Key, Slot: boundSlot},
}

// maxWatched limits the series of which the scope or the bounds are remembered.
const maxWatched = 20_000

// watcher implements format.Watcher. It reads histograms in any case, to ask where about their rows.
type watcher struct {
	series, tests *decoder
	one           stream.Batch
	histograms    bool              // the source reads them
	told          bool              // that it does not
	scopes        map[uint64]string // by the hash of a series; nil: there is no need to compare them
	checksNames   bool              // where reads the name, and has not been found mistaken
	pools         *pools            // nil: there is no need to compare bounds
	hash          maphash.Hash
}

// NewWatcher implements format.Watched.
func (o Records) NewWatcher(columns, tests []stream.Column, groups []stream.GroupInput) (_ format.Watcher, err error) {
	w, all := &watcher{histograms: o.Histograms, told: o.Histograms}, Records{Histograms: true}
	if w.series, err = all.newDecoder(format.Request{Columns: watchedColumns}); err != nil {
		return nil, err
	}
	if w.tests, err = all.newDecoder(format.Request{Columns: tests}); err != nil {
		return nil, err
	}
	for range watchedColumns {
		w.one.Texts = append(w.one.Texts, [][]byte{nil})
	}
	if !slices.ContainsFunc(columns, func(c stream.Column) bool { return c.Path == "scope" && !slices.Contains(tests, c) }) {
		w.scopes = map[uint64]string{}
	}
	w.checksNames = slices.ContainsFunc(tests, func(c stream.Column) bool {
		member, _ := memberOf(c.Path)
		return member == "name"
	})
	if o.Histograms {
		w.pools, err = newPools(groups)
	}
	return w, err
}

// Look implements format.Watcher.
func (w *watcher) Look(body []byte, origin string, passes format.RowTest) (found []format.Warning) {
	if w.told && w.scopes == nil && !w.checksNames && w.pools == nil {
		return nil
	}
	rows, _ := w.series.Split(body) // After an error there are none.
	_, _ = w.tests.Split(body)
	if w.pools != nil {
		_, _ = w.pools.decoder.Split(body)
	}
	for from := 0; from < rows; {
		to := from + 1
		for to < rows && w.series.rows[to].point == w.series.rows[from].point {
			to++
		}
		found = w.lookAtPoint(found, from, to, origin, passes)
		from = to
	}
	return found
}

// lookAtPoint appends the warnings about the data point that has the rows from..to-1.
func (w *watcher) lookAtPoint(found []format.Warning, from, to int, origin string, passes format.RowTest) []format.Warning {
	w.one.Arena = w.one.Arena[:0]
	w.readMetric(from)
	typeName := string(w.text(typeSlot))
	isNumber := typeName == typeNames[gauge] || typeName == typeNames[sum]
	for i := from; i < to; i++ {
		switch {
		case w.histograms || isNumber:
			if w.scopes != nil && w.series.DecodeRow(i, 0, &w.one) == nil && passes(w.tests, i) {
				found = w.compareScopes(found)
			}
		case !w.told && passes(w.tests, i):
			found = append(found, w.leftOut())
			w.told = true
		}
	}
	if w.checksNames && !isNumber {
		found = w.checkName(found, from, to, passes)
	}
	if w.pools != nil && typeName == typeNames[histogram] {
		found = w.compareBounds(found, from, to, origin, passes)
	}
	return found
}

// readMetric reads the name, the scope and the type of a row. They are always valid strings, unlike its attributes.
func (w *watcher) readMetric(row int) {
	w.series.layers[ofMetric].store(w.series.rows[row:row+1], ofMetric, 0, &w.one)
}

func (w *watcher) nameOf(row int) string {
	w.readMetric(row)
	return string(w.text(nameSlot))
}

// seriesHash identifies the series of the current row.
func (w *watcher) seriesHash() uint64 {
	w.hash.Reset()
	for slot := range scopeSlot {
		_, _ = w.hash.Write(w.text(slot)) // It never fails.
	}
	return w.hash.Sum64()
}

func (w *watcher) text(slot int) []byte { return w.one.Texts[slot][0] }

func (w *watcher) leftOut() format.Warning {
	metric := metricOf(string(w.text(nameSlot)))
	return format.Warning{
		Code: finding.HistogramsLeftOut,
		Message: fmt.Sprintf("histograms and summaries are left out of the results and counted as filtered, "+
			"for example the metric %s.", metric),
		Action: "If you do not need them, exclude them with the where setting. To read them, write",
		Edit:   advice.Set("format.histograms", true),
		Attrs:  []any{"metric", metric},
	}
}

// compareScopes appends a warning if the series of the current row has had another scope.
func (w *watcher) compareScopes(found []format.Warning) []format.Warning {
	series, scope := w.seriesHash(), w.text(scopeSlot)
	switch other, ok := w.scopes[series]; {
	case ok && other != string(scope):
		w.scopes = nil
		return append(found, format.Warning{
			Code: finding.ScopesMixed,
			Message: fmt.Sprintf("two instrumentation scopes write the same series of metric %s, so their values are mixed. "+
				"The scopes are %q and %q.", w.text(nameSlot), other, scope),
			Action: "Add scope to group_by, or to series if the metrics are counters.",
			Attrs:  []any{"metric", string(w.text(nameSlot)), "scopes", []string{other, string(scope)}},
		})
	case !ok && len(w.scopes) == maxWatched:
		clear(w.scopes)
		fallthrough
	case !ok:
		w.scopes[series] = string(scope)
	}
	return found
}
