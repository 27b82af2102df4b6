package otlp

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file finds a where that refers to a histogram by the name of its metric, which none of its rows has.
//
// The watcher does not parse the condition. It asks where about the rows under three names: their own, such as
// latency_count, the metric's, latency, and one that nobody can have meant, latencyother. The condition is
// mistaken if it singles out the metric's name, and treats each real name like the unrelated one.

const unrelatedSuffix = "other"

// checkName appends a warning if where is mistaken about the data point that has the rows from..to-1.
func (w *watcher) checkName(found []format.Warning, from, to int, passes format.RowTest) []format.Warning {
	var wanted, unwanted bool
	for i := from; i < to; i++ {
		asUnrelated := w.passesAs(i, unrelatedSuffix, passes)
		if passes(w.tests, i) != asUnrelated {
			return found
		}
		asMetric := w.passesAs(i, "", passes)
		wanted = wanted || asMetric && !asUnrelated
		unwanted = unwanted || !asMetric && asUnrelated
	}
	if !wanted && !unwanted {
		return found
	}
	w.checksNames = false

	var names []string
	for i := from; i < to; i++ {
		names = append(names, w.nameOf(i))
	}
	names = slices.Compact(names)
	list := names[len(names)-1]
	if len(names) > 1 {
		list = strings.Join(names[:len(names)-1], ", ") + " and " + list
	}
	effect := "does not exclude them"
	action := "Use the names of the rows in the where setting."
	if wanted {
		effect = "leaves them out of the results"
	}
	if wanted && !w.histograms {
		action += " To read histograms and summaries at all, also write `format: {type: otlp, histograms: true}` in the source."
	}
	metric := metricOf(names[0])
	return append(found, format.Warning{
		Code: finding.HistogramMisnamed,
		Message: fmt.Sprintf("the metric %s is a histogram or a summary, whose rows are named %s. "+
			"The where setting tests for the name %s, so it %s.", metric, list, metric, effect),
		Action: action,
		Attrs:  []any{"metric", metric, "rows", names},
	})
}

// passesAs reports whether where would take a row of a histogram if its name had another suffix.
func (w *watcher) passesAs(row int, suffix string, passes format.RowTest) bool {
	parts := &w.tests.rows[row].parts
	own := parts[ofMetric]
	// The unit follows the name. Quotes within strings are escaped, so nothing else looks like this.
	nameEnd := bytes.Index(own.json, []byte(`","unit":`))
	suffixStart := bytes.LastIndexByte(own.json[:nameEnd], '_')
	parts[ofMetric] = &part{json: slices.Concat(own.json[:suffixStart], []byte(suffix), own.json[nameEnd:])}
	passed := passes(w.tests, row)
	parts[ofMetric] = own
	return passed
}

// metricOf returns the name of a histogram or a summary, given that of one of its rows.
func metricOf(rowName string) string { return rowName[:strings.LastIndexByte(rowName, '_')] }
