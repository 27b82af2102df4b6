// Package outlook lists the windows of a running pipeline that will carry a warning, for the status page and
// `aggrun status`. A list stays short with any number of shards and workers, because it has at most two entries for each
// window size and cause: one for the open windows, and one for those that have not begun yet.
//
//	shards -> Entry -> List -> the page, and status.json -> the List of several workers
//
// Written is a similar list of the windows that are already in their sinks.
package outlook

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
)

// Title is the heading of a list.
const Title = "Windows that will carry a warning"

// These are the sizes of the windows that have no fixed length.
const (
	Sessions = "sessions"
	Spans    = "spans"
)

// mostSinks is how many sinks an entry names.
const mostSinks = 3

// Entry describes the windows of one size that carry one warning. Its JSON names are those of status.json.
type Entry struct {
	Code  string `json:"code"`
	Cause string `json:"cause"` // a clause that can follow "because"
	Size  string `json:"size"`  // such as 1h or 1mo, or else Sessions or Spans

	// From is the start of the first window, and To is the end of the last. From is zero if the warning applies to all
	// windows before To. For sessions and spans, this is the stretch of time that they have to overlap.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to"`
	Zone string    `json:"zone"` // the name of the time zone that From and To are in

	Sparse   bool `json:"sparse"`   // some windows between From and To will not carry the warning, at least in some shards
	Upcoming bool `json:"upcoming"` // the windows have not begun yet

	Shards    int      `json:"shards,omitempty"`  // only in a List
	Results   int64    `json:"results,omitempty"` // only in Written
	Sinks     []string `json:"sinks"`             // the first few in alphabetical order
	MoreSinks bool     `json:"more_sinks"`
}

// List has the entries of one pipeline.
type List []Entry

// Add adds the windows of further shards. It keeps the sizes in the order in which they first come.
func (l *List) Add(e Entry) {
	for i := range *l {
		known := &(*l)[i]
		if known.Size == e.Size && known.Code == e.Code && known.Cause == e.Cause && known.Upcoming == e.Upcoming {
			known.join(e)
			return
		}
	}
	at := len(*l)
	for i, known := range *l {
		if known.Size == e.Size {
			at = i + 1
		}
	}
	*l = slices.Insert(*l, at, e)
}

func (e *Entry) join(other Entry) {
	e.Sparse = e.Sparse || !e.From.Equal(other.From) || !e.To.Equal(other.To)
	e.cover(other)
}

// cover extends e to the windows, the counts and the sinks of other.
func (e *Entry) cover(other Entry) {
	e.Sparse = e.Sparse || other.Sparse
	if other.From.Before(e.From) {
		e.From = other.From
	}
	if other.To.After(e.To) {
		e.To = other.To
	}
	e.Shards += other.Shards
	e.Results += other.Results

	sinks := slices.Concat(e.Sinks, other.Sinks)
	slices.Sort(sinks)
	sinks = slices.Compact(sinks)
	e.MoreSinks = e.MoreSinks || other.MoreSinks || len(sinks) > mostSinks
	e.Sinks = sinks[:min(len(sinks), mostSinks)]
}

// Codes returns the codes of a list in alphabetical order, each once.
func (l List) Codes() []string {
	var codes []string
	for _, e := range l {
		codes = append(codes, e.Code)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// Brief returns a line for each of the first entries, for an overview of several pipelines.
func (l List) Brief() []string {
	const most = 6
	var lines []string
	for _, e := range l[:min(len(l), most)] {
		lines = append(lines, e.String())
	}
	if len(l) > most {
		lines = append(lines, words.More(len(l)-most)+", which the details of the pipeline list")
	}
	return lines
}

// Windows names the windows, as in "1d windows from 2026-03-01 to 2026-03-03 UTC".
func (e Entry) Windows() string {
	hasFixedBounds := e.Size != Sessions && e.Size != Spans
	name := e.Size
	if hasFixedBounds {
		name += " windows"
	}
	if e.Upcoming {
		name = "future " + name
	}
	if e.Sparse {
		name = "some " + name
	}

	layout := layoutFor(e.From, e.To)
	to := e.To.Format(layout) + " " + cmp.Or(e.Zone, "UTC")
	switch {
	case e.From.IsZero() && hasFixedBounds:
		return name + " up to " + to
	case e.From.IsZero():
		return name + " that overlap the time before " + to
	case hasFixedBounds:
		return fmt.Sprintf("%s from %s to %s", name, e.From.Format(layout), to)
	}
	return fmt.Sprintf("%s that overlap the time from %s to %s", name, e.From.Format(layout), to)
}

// layoutFor returns the shortest layout that loses nothing of some times but fractions of a millisecond.
func layoutFor(times ...time.Time) string {
	layout := time.DateOnly
	for _, t := range times {
		if t.Second() != 0 || t.Nanosecond() != 0 {
			return time.DateTime + ".999"
		}
		if t.Hour() != 0 || t.Minute() != 0 {
			layout = time.DateOnly + " 15:04"
		}
	}
	return layout
}

// Where names the sinks, and counts the shards if the sinks do not show how many there are.
func (e Entry) Where() string {
	text := strings.Join(e.Sinks, ", ")
	if e.MoreSinks {
		text += " and others"
	}
	if e.Shards > len(e.Sinks) {
		text += " (" + words.Plural(e.Shards, "shard") + ")"
	}
	return text
}

// String returns the code, the windows and the sinks in one line.
func (e Entry) String() string { return e.Code + ": " + e.Windows() + ", in " + e.Where() }
