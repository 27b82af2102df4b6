package page

import (
	"net/url"
	"strconv"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file has what lists share: pages, a search, and links that keep what is chosen.

// Pager tells which part of a list is shown.
type Pager struct{ Text, Back, Next string }

// cut returns the part of a list that is asked for by a parameter, and links to the parts beside it.
func cut[T any](all []T, rows int, parameter string, q url.Values) ([]T, Pager) {
	last := max(0, (len(all)-1)/rows)
	n, _ := strconv.Atoi(q.Get(parameter)) // what is no number is the first part
	n = min(max(n-1, 0), last)
	from, to := n*rows, min(len(all), (n+1)*rows)
	return all[from:to], pagerOf(n, last, from, to, len(all), parameter, q)
}

func pagerOf(n, last, from, to, all int, parameter string, q url.Values) (p Pager) {
	if last == 0 {
		return p
	}
	p.Text = words.Number(int64(from+1)) + " to " + words.Number(int64(to)) + " of " + words.Number(int64(all))
	if n > 0 {
		p.Back = link(q, parameter, strconv.Itoa(n))
	}
	if n < last {
		p.Next = link(q, parameter, strconv.Itoa(n+2))
	}
	return p
}

// Search is what is looked for, and the other parameters of the page.
type Search struct {
	Text, Label string
	Keep        map[string]string
	parameter   string // of the text, in the address
}

func searchFor(q url.Values, parameter, label string, keep ...string) Search {
	s := Search{q.Get(parameter), label, map[string]string{}, parameter}
	for _, name := range keep {
		if value := q.Get(name); value != "" {
			s.Keep[name] = value
		}
	}
	return s
}

// link returns the address of the page with what is chosen on it, changed by pairs of names and
// values. It is relative, so it also works below the path of a proxy.
func link(q url.Values, change ...string) string {
	next := url.Values{}
	for name := range q {
		if value := q.Get(name); value != "" {
			next.Set(name, value)
		}
	}
	for i := 0; i+1 < len(change); i += 2 {
		next.Set(change[i], change[i+1])
		if change[i+1] == "" {
			next.Del(change[i])
		}
	}
	if len(next) == 0 {
		return "./"
	}
	return "?" + next.Encode()
}

// many writes a number with its noun.
func many(n int, noun string) string {
	return words.Number(int64(n)) + " " + words.Noun(n, noun)
}
