package spec

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/zones"
	"github.com/aggrun/aggrun/internal/report/words"
)

// Spans describes windows that the records of another topic declare (window.from), such as the exposures of a camera or
// the batches of a production line. Each record of that topic declares one window, which is called a span.
type Spans struct {
	// From says how to read the topic. Its Topics has exactly one name.
	From Source
	// Start and End are the fields that hold the bounds of a span. A span includes its start and excludes its end.
	Start, End TimeField
	// Keep lists fields of the declaring record to copy into the span's results, such as the name of a batch. If
	// group_by has the same name, the span contains only the records with that value.
	Keep []string
	// Scale is the time scale of Start and End. The default is [ScaleUTC].
	Scale TimeScale
	// Wait is how long after its start a span may be declared. A span that is declared later is ignored. The default is
	// one hour.
	Wait time.Duration
	// Overlap allows spans to overlap or to arrive out of order. Results then come Wait after the end of their span,
	// rather than at once. By default it is set if Keep and group_by have a name in common.
	Overlap bool
}

// Topic returns the name of the topic that declares the spans.
func (s *Spans) Topic() string { return s.From.Topics[0] }

// TimeScale is the time scale in which the bounds of spans are given. Event times are always in UTC.
type TimeScale string

// The values of window.scale. TAI is International Atomic Time, which has no leap seconds.
const (
	ScaleUTC TimeScale = "utc"
	ScaleTAI TimeScale = "tai"
)

const (
	defaultWait = time.Hour
	longestWait = 3650 * 24 * time.Hour
)

// spans decodes the fields of a window that go with from. The topic has the format and the registry of the
// first source, unless it says otherwise. Spans that are each for one group overlap, unless the spec says otherwise.
func (d decoder) spans(first Source, groupBy []string) *Spans {
	given := lookup(d.v, "window", "from")
	if !given.Exists() {
		return nil
	}
	from := decoder{given, d.path + ".window.from", d.at, d.r}
	s := &Spans{From: from.source("window.from"), Scale: ScaleUTC, Wait: defaultWait}
	s.From.Topics, s.From.Time = []string{""}, nil
	from.into(&s.From.Topics[0], "topic")
	if !lookup(given, "format").Exists() && !lookup(given, "registry").Exists() && first.Schema == nil {
		s.From.Format, s.From.Registry = first.Format, first.Registry
	}
	s.Start, s.End = d.spanTime("start", s.From.Format), d.spanTime("end", s.From.Format)
	d.into(&s.Keep, "window", "keep")
	d.into(&s.Scale, "window", "scale")
	s.Overlap = slices.ContainsFunc(s.Keep, func(name string) bool { return slices.Contains(groupBy, name) })
	d.into(&s.Overlap, "window", "overlap")
	parsed(d, &s.Wait, parseWait, "window", "wait")
	return s
}

func (d decoder) spanTime(name string, f Format) TimeField {
	t := TimeField{Unit: defaultUnit}
	if d.into(&t.Field, "window", name, "field"); f.HasOwn(t.Field) {
		t.Unit = formats[f].unit
	}
	if at := d.path + ".window." + name; t.Field == "" && !d.r.seen[at] && !d.r.seen[at+".field"] {
		d.r.add(d.at.at[d.path+".window"], at,
			"is missing; expected the field of the window.from topic that holds the %s time of each window", name)
	}
	d.into(&t.Unit, "window", name, "unit")
	parsed(d, &t.Timezone, zones.Parse, "window", name, "timezone")
	return t
}

func parseWait(s string) (time.Duration, error) {
	d, err := parseSpan(s)
	if err == nil && d > longestWait {
		return 0, fmt.Errorf("found %q, but expected at most %s", s, words.Duration(longestWait))
	}
	return d, err
}

// Keys returns the names whose values distinguish the results of one window. These are the names in GroupBy. With
// spans, the names in window.keep come first, followed by the remaining names of GroupBy.
func (p Pipeline) Keys() []string {
	if p.Window.Spans == nil {
		return p.GroupBy
	}
	keep := p.Window.Spans.Keep
	return slices.Concat(keep, slices.DeleteFunc(slices.Clone(p.GroupBy), func(name string) bool { return slices.Contains(keep, name) }))
}

// AllSources returns p.Sources, followed by the source of window.from if the pipeline has one.
func (p Pipeline) AllSources() []Source {
	if p.Window.Spans == nil {
		return p.Sources
	}
	return append(slices.Clip(p.Sources), p.Window.Spans.From)
}

// SpanReaders returns two helper pipelines with which aggrun decodes the topic of window.from. One has the start of a
// span as its event time, and the other has the end. Both group by window.keep, and their errors refer to the fields of
// p's window. p.Window.Spans must not be nil.
func (p Pipeline) SpanReaders() (start, end Pipeline) {
	of := func(name string, t TimeField) Pipeline {
		s, reader := p.Window.Spans, defaults(p.Name)
		reader.ID, reader.origins, reader.bound, reader.DeadLetters = p.ID, p.origins, name, p.DeadLetters
		reader.Sources, reader.GroupBy = []Source{s.From}, s.Keep
		reader.Sources[0].Time = &t
		reader.Window = Window{Size: time.Second, Advance: time.Second}
		reader.Sink.Topic, reader.Sink.Format = "{topic}-spans", FormatJSON
		return reader
	}
	return of("start", p.Window.Spans.Start), of("end", p.Window.Spans.End)
}

// asWritten turns a path in one of the SpanReaders into the path that the user wrote.
func (p Pipeline) asWritten(path string) string {
	if p.bound == "" {
		return path
	}
	return strings.NewReplacer("window.from.time", "window."+p.bound, "window.from.topics[0]", "window.from.topic",
		"window.from.topics", "window.from.topic", "group_by", "window.keep").Replace(path)
}
