package otlp

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/advice"
	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// This file finds two things that would make results wrong without a word: histograms that are left out,
// and two instrumentation scopes that write the same series.

// The columns that a watcher reads, by slot. The first three identify a series.
const (
	nameSlot = iota
	attributesSlot
	resourceSlot
	scopeSlot
	typeSlot
)

var watchedColumns = []stream.Column{
	{Path: "name", Form: stream.Text, Slot: nameSlot}, {Path: "attributes", Form: stream.Entries, Slot: attributesSlot},
	{Path: "resource", Form: stream.Entries, Slot: resourceSlot}, {Path: "scope", Form: stream.Text, Slot: scopeSlot},
	{Path: "type", Form: stream.Text, Slot: typeSlot},
}

// maxWatched limits the series of which the scope is remembered.
const maxWatched = 20_000

// watcher implements format.Watcher. It reads histograms in any case, to ask where about their rows.
type watcher struct {
	series, tests *decoder
	one           stream.Batch
	histograms    bool              // the source reads them
	told          bool              // that it does not
	scopes        map[uint64]string // by the hash of a series; nil: there is no need to compare them
	hash          maphash.Hash
}

// NewWatcher implements format.Watched.
func (o Records) NewWatcher(columns, tests []stream.Column) (_ format.Watcher, err error) {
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
	return w, nil
}

// Look implements format.Watcher.
func (w *watcher) Look(body []byte, passes func(tests format.Splitter, row int) bool) (found []format.Warning) {
	if w.told && w.scopes == nil {
		return nil
	}
	rows, _ := w.series.Split(body) // then there are none
	_, _ = w.tests.Split(body)
	for i := range rows {
		w.one.Arena = w.one.Arena[:0]
		if !w.series.layers[ofMetric].store(w.series.rows[i].parts[ofMetric], 0, &w.one) { // its attributes may be wrong
			continue
		}
		switch of := string(w.text(typeSlot)); {
		case w.histograms || of == typeNames[gauge] || of == typeNames[sum]:
			if w.scopes != nil && w.series.DecodeRow(i, 0, &w.one) == nil && passes(w.tests, i) {
				found = w.compareScopes(found)
			}
		case !w.told && passes(w.tests, i):
			found, w.told = append(found, w.leftOut()), true
		}
	}
	return found
}

func (w *watcher) text(slot int) []byte { return w.one.Texts[slot][0] }

func (w *watcher) leftOut() format.Warning {
	name := string(w.text(nameSlot))
	metric := name[:strings.LastIndexByte(name, '_')]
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
	w.hash.Reset()
	for slot := range scopeSlot {
		_, _ = w.hash.Write(w.text(slot)) // it never fails
	}
	series, scope := w.hash.Sum64(), w.text(scopeSlot)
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
