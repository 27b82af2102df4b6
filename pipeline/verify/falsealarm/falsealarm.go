// Package falsealarm counts how many exact results carry a warning. No judge objects to such a result if the warning has
// a cause, but users stop reading warnings that are mostly wrong. So the tests print the share, by code.
package falsealarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Tally counts results. The zero value is ready for use, also by several goroutines.
type Tally struct {
	mu     sync.Mutex
	all    results
	warned results
	byCode map[string]results
}

// results has the numbers of the results that a judge has found exact, and of the others.
type results struct{ exact, inexact int }

func (r results) with(n int, isExact bool) results {
	if isExact {
		r.exact += n
	} else {
		r.inexact += n
	}
	return r
}

// Note counts n results with the same warnings.
func (t *Tally) Note(n int, warnings stream.Warnings, isExact bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = t.all.with(n, isExact)
	if warnings == 0 {
		return
	}
	t.warned = t.warned.with(n, isExact)
	if t.byCode == nil {
		t.byCode = map[string]results{}
	}
	for _, code := range warnings.Codes() {
		t.byCode[code] = t.byCode[code].with(n, isExact)
	}
}

// String returns a table with a line for each code, and one for all of them together.
func (t *Tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	lines := []string{fmt.Sprintf("%d results are exact, and %d are not. These carry warnings:", t.all.exact, t.all.inexact)}
	add := func(name string, r results) {
		percent := 100 * float64(r.exact) / float64(max(t.all.exact, 1))
		lines = append(lines, fmt.Sprintf("%9d exact (%6.3f%%) %9d others  %s", r.exact, percent, r.inexact, name))
	}
	for _, code := range slices.Sorted(maps.Keys(t.byCode)) {
		add(code, t.byCode[code])
	}
	add("any warning", t.warned)
	return strings.Join(lines, "\n")
}
