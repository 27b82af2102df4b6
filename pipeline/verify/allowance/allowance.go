// Package allowance lists the cases in which a judge lets a result pass that is neither exact nor carries a warning, or
// in which it stops looking. The judges of all simulators share this one table, so that adding a case is a visible
// decision.
//
// A judge calls Tally.Use when it makes an allowance, and its test prints the Tally. Each row quotes the sentence of the
// manual that admits the case, and a test checks that the manual has it.
package allowance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Allowance is one row of the table.
type Allowance struct {
	Name string // what happens, in a few words
	// Why says why aggrun cannot give the result a warning, or why a judge cannot know the right value.
	Why string
	// Page is the path of the manual's page that admits the case, below docs/, and Sentence is a sentence from it.
	Page, Sentence string
}

// Tally counts how often each allowance was made. The zero value is ready for use, also by several goroutines.
type Tally struct {
	mu     sync.Mutex
	counts map[*Allowance]int
}

// Use counts that a judge has made an allowance.
func (t *Tally) Use(a *Allowance) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[*Allowance]int{}
	}
	t.counts[a]++
}

// String returns a line for each allowance that was made, with its count.
func (t *Tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.counts) == 0 {
		return "no allowance was made"
	}
	byName := func(a, b *Allowance) int { return strings.Compare(a.Name, b.Name) }
	lines := []string{"allowances:"}
	for _, a := range slices.SortedFunc(maps.Keys(t.counts), byName) {
		lines = append(lines, fmt.Sprintf("%8d  %s", t.counts[a], a.Name))
	}
	return strings.Join(lines, "\n")
}
