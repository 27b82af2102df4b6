package spectest

import (
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// This file pairs results with what a test expects, so that one result too many is one failure.
//
// The order that counts is the one that Kafka keeps. So the groups of a window may be in any order,
// and so may sinks, if every expected result names its own.

func (t *test) compare(all []result) []spec.Error {
	c := &comparison{test: t, names: map[string]map[string]bool{}}
	named := !slices.ContainsFunc(t.expected, func(e expectation) bool { return e.topic == "" })
	got, want := map[string][]*result{}, map[string][]*expectation{}
	var order []string
	sequence := func(topic string) string {
		if !named {
			topic = ""
		}
		if !slices.Contains(order, topic) {
			order = append(order, topic)
		}
		return topic
	}
	for i := range all {
		r, in := &all[i], sequence(all[i].Topic)
		if got[in] = append(got[in], r); c.names[r.Topic] == nil {
			c.names[r.Topic] = map[string]bool{}
		}
		for _, name := range r.Names {
			c.names[r.Topic][name] = true
		}
	}
	for i := range t.expected {
		in := sequence(t.expected[i].topic)
		want[in] = append(want[in], &t.expected[i])
	}
	for _, in := range order {
		c.align(want[in], got[in])
	}
	return c.failures
}

// lookAhead bounds the search for the next pair after extra or missing results.
const lookAhead = 100

func (c *comparison) align(want []*expectation, got []*result) {
	for len(want) > 0 && len(got) > 0 {
		best, wrong := c.closest(want[0], got)
		switch surplus := len(got) - len(want); {
		case wrong > 0 && surplus > 0 && c.comesLater(want[0], got, surplus):
			c.extra(got[0])
			got = got[1:]
		case wrong > 0 && surplus < 0 && slices.ContainsFunc(want[1:1+min(-surplus, lookAhead)], func(e *expectation) bool { return c.fits(e, got) }):
			c.missing(want[0])
			want = want[1:]
		default:
			chosen := got[best]
			copy(got[1:best+1], got[:best])
			c.differ(want[0], chosen)
			want, got = want[1:], got[1:]
		}
	}
	for _, r := range got {
		c.extra(r)
	}
	for _, e := range want {
		c.missing(e)
	}
}

// closest returns the result of the first window that has the fewest wrong fields, and their number.
// After many failures it no longer searches, since a window may have thousands of groups.
func (c *comparison) closest(e *expectation, got []*result) (best, wrong int) {
	wrong = len(c.wrong(e, got[0]))
	for i := 1; wrong > 0 && len(c.failures) < lookAhead && i < len(got) && got[i].Topic == got[0].Topic && got[i].start == got[0].start; i++ {
		if got[i].Key == got[i-1].Key && got[i].end == got[i-1].end { // a later version of the same result
			continue
		}
		if n := len(c.wrong(e, got[i])); n < wrong {
			best, wrong = i, n
		}
	}
	return best, wrong
}

func (c *comparison) fits(e *expectation, got []*result) bool {
	_, wrong := c.closest(e, got)
	return wrong == 0
}

// comesLater reports whether the expected result is there after at most surplus others.
func (c *comparison) comesLater(e *expectation, got []*result, surplus int) bool {
	for i := 1; i <= min(surplus, lookAhead); i++ {
		if (got[i].start != got[i-1].start || got[i].Topic != got[i-1].Topic || got[i].Key == got[i-1].Key) && c.fits(e, got[i:]) {
			return true
		}
	}
	return false
}

func (c *comparison) extra(r *result) {
	c.failures = append(c.failures, c.resultsAt.errorf("extra result in %s: %s", r.window(), shortened(r.appendInline(nil))))
}

func (c *comparison) missing(e *expectation) {
	c.failures = append(c.failures, e.errorf("missing result: %s", shortened(e.JSON)))
}
