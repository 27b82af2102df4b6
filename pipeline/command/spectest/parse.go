package spectest

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/specpath"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file checks the form of tests and records, as #Test in schema.cue has it.

// place is a value that the user wrote, with its path for messages.
type place struct {
	spec.Data
	path string
}

func (p place) part(i int) place {
	d := p.Parts[i]
	if p.JSON[0] == '[' {
		return place{d, p.path + "[" + strconv.Itoa(i) + "]"}
	}
	return place{d, strings.TrimPrefix(p.path+"."+d.Name, ".")}
}

func (p place) given() bool { return p.JSON != nil }

func (p place) errorf(format string, args ...any) spec.Error {
	return spec.Error{Pos: p.Pos, Path: p.path, Msg: fmt.Sprintf(format, args...)}
}

// test is an entry of tests.
type test struct {
	place
	name      string
	only      *planner.Plan // nil: all that its records reach
	records   []*record
	expected  []expectation
	updates   []expectation
	late, bad tally
	duplicate tally
	tolerance float64
	tolerant  bool // the test states its tolerance

	recordsAt, resultsAt     place
	updatesAt                place  // not given: updates are not compared
	recordsFile, resultsFile string // "": they are in the spec
}

// tally is a number of records that a test states, or 0.
type tally struct {
	place
	n int
}

// record is a record of a test. Its times are ns, or None.
type record struct {
	place
	kgo.Record
	value, key, raw, arrivesAt place
	time, arrives              int64
	copied                     bool // it has a timestamp in place of a time
}

// parser collects errors.
type parser struct{ errs spec.Errors }

// origin is the time from which durations count.
var origin = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func parseAll(plans []*planner.Plan, all []spec.Data) (tests []*test, _ spec.Errors) {
	byName := map[string]*planner.Plan{}
	for _, p := range plans {
		byName[p.Spec.Name] = p
	}
	var p parser
	for _, d := range all {
		tests = append(tests, p.test(place{d, "tests." + d.Name}, byName))
	}
	return tests, p.errs
}

var (
	testFields   = []string{"description", "pipeline", "records", "results", "updates", "late", "duplicate", "bad", "tolerance"}
	recordFields = []string{"value", "raw", "time", "timestamp", "arrives", "topic", "partition", "key", "headers"}
)

func (p *parser) test(at place, plans map[string]*planner.Plan) *test {
	t := &test{place: at, name: at.Name, tolerance: 1e-9, late: tally{place: at}, bad: tally{place: at}, duplicate: tally{place: at}, resultsAt: at}
	sound := p.fields(at, testFields, "", func(f place) {
		switch f.Name {
		case "description":
			p.into(f, new(*string), "a string")
		case "pipeline":
			t.only = p.pipeline(f, plans)
		case "records":
			t.recordsAt, t.recordsFile = f, p.listOrFile(f, func(item place) { t.records = append(t.records, p.record(item)) })
		case "results":
			t.resultsAt, t.resultsFile = f, p.listOrFile(f, func(item place) { t.expected = append(t.expected, p.expectation(item)) })
		case "updates":
			t.updatesAt, t.updates = f, p.updates(f)
		case "late":
			t.late = tally{f, p.whole(f, 1<<31-1, "a whole number, 0 or more")}
		case "duplicate":
			t.duplicate = tally{f, p.whole(f, 1<<31-1, "a whole number, 0 or more")}
		case "bad":
			t.bad = tally{f, p.whole(f, 1<<31-1, "a whole number, 0 or more")}
		case "tolerance":
			const want = "a relative tolerance of at least 0 and less than 1, such as 0.001"
			if t.tolerant = p.into(f, &t.tolerance, want); t.tolerance < 0 || t.tolerance >= 1 {
				p.wrong(f, want)
			}
		}
	})
	if sound && len(t.records) == 0 && t.recordsFile == "" {
		p.errs = append(p.errs, at.errorf("the test has no records. Write a list such as "+
			"`records: [{time: 0s, value: {x: 1}}]`, or set records to the name of a JSON Lines file"))
	}
	return t
}

func (p *parser) pipeline(f place, plans map[string]*planner.Plan) *planner.Plan {
	var name string
	if p.into(f, &name, "the name of a pipeline") && plans[name] == nil {
		hint := planner.DidYouMean(name, slices.Sorted(maps.Keys(plans)))
		p.errs = append(p.errs, f.errorf("there is no pipeline %q in the files given by -f%s", name, hint))
	}
	return plans[name]
}

func (p *parser) updates(f place) (all []expectation) {
	if f.JSON[0] != '[' {
		p.wrong(f, "a list of results")
		return nil
	}
	for i := range f.Parts {
		all = append(all, p.expectation(f.part(i)))
	}
	return all
}

// listOrFile gives the items of a list to each, or returns the path of a file.
func (p *parser) listOrFile(f place, each func(place)) (file string) {
	want := "a list of " + f.Name + ", or the name of a JSON Lines file"
	switch {
	case f.JSON[0] == '[':
		for i := range f.Parts {
			each(f.part(i))
		}
	case !p.into(f, &file, want):
	case file == "":
		p.wrong(f, want)
	default:
		var err error
		if file, err = specpath.Resolve(f.Pos.File, file); err != nil {
			p.errs = append(p.errs, f.errorf("%v", err))
		}
	}
	return file
}

var topicName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

func (p *parser) record(at place) *record {
	r := &record{place: at, time: stream.None, arrives: stream.None}
	times := 0
	sound := p.fields(at, recordFields, ". The record's own fields belong under value", func(f place) {
		switch f.Name {
		case "value":
			r.value = f
		case "raw":
			r.raw = f
			p.into(f, new(string), "a string")
		case "time":
			r.time, times = p.moment(f), times+1
		case "timestamp":
			r.time, r.copied, times = p.millis(f), true, times+1
		case "arrives":
			r.arrives, r.arrivesAt = p.moment(f), f
		case "topic":
			const want = "a topic name (letters, digits, . _ and -)"
			if p.into(f, &r.Topic, want) && !topicName.MatchString(r.Topic) {
				p.wrong(f, want)
			}
		case "partition":
			r.Partition = int32(p.whole(f, 9999, "a whole number from 0 to 9999"))
		case "key":
			r.key = f
		case "headers":
			r.Headers = p.headers(f)
		}
	})
	switch {
	case !sound:
	case r.value.given() == r.raw.given():
		p.errs = append(p.errs, at.errorf("a record needs exactly one of value and raw; for a tombstone, set value to null"))
	case times > 1:
		p.errs = append(p.errs, at.errorf("the record has both time and timestamp; remove one of them"))
	}
	return r
}

// fields gives the known fields of a mapping to each. It reports whether they have no error.
func (p *parser) fields(at place, known []string, advice string, each func(place)) bool {
	before, want := len(p.errs), strings.Join(known[:len(known)-1], ", ")+" or "+known[len(known)-1]
	if at.JSON[0] != '{' {
		p.wrong(at, "a mapping with "+want)
		return false
	}
	for i := range at.Parts {
		if f := at.part(i); slices.Contains(known, f.Name) {
			each(f)
		} else if near := spec.Suggest(f.Name, known); near != "" {
			p.errs = append(p.errs, f.errorf("unknown field; did you mean %s?", near))
		} else {
			p.errs = append(p.errs, f.errorf("unknown field; expected %s%s", want, advice))
		}
	}
	return len(p.errs) == before
}

func (p *parser) wrong(f place, want string) {
	p.errs = append(p.errs, f.errorf("found %s, expected %s", shortened(f.JSON), want))
}

func shortened(text []byte) string {
	const most = 200
	if runes := []rune(string(text)); len(runes) > most {
		return string(runes[:most]) + "..."
	}
	return string(text)
}

// into decodes a value, and reports whether it has the type. Only a pointer takes null.
func (p *parser) into(f place, to any, want string) bool {
	_, nullable := to.(**string)
	ok := json.Unmarshal(f.JSON, to) == nil && (nullable || string(f.JSON) != "null")
	if !ok {
		p.wrong(f, want)
	}
	return ok
}

func (p *parser) whole(f place, most int, want string) (n int) {
	if p.into(f, &n, want) && (n < 0 || n > most) {
		p.wrong(f, want)
	}
	return n
}

// furthest bounds times, as the decoders do: ms before and after 1970.
const furthest = (1 << 62) / 1_000_000

func (p *parser) millis(f place) (ms int64) {
	const want = "milliseconds since the Unix epoch"
	if p.into(f, &ms, want) && (ms > furthest || ms < -furthest) {
		p.wrong(f, want)
	}
	return ms * 1e6
}

func (p *parser) moment(f place) int64 {
	at, ok := momentOf(f.JSON)
	if !ok {
		p.wrong(f, "a duration after 2026-01-01T00:00:00Z, such as 90s, or a time such as 2026-01-31T12:00:00Z")
	}
	return at
}

func momentOf(data []byte) (ns int64, ok bool) {
	text := strings.Trim(string(data), `"`)
	at, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
	if err != nil {
		d, err := spec.ParseDuration(text)
		if err != nil {
			return 0, false
		}
		at = origin.Add(d)
	}
	return at.UnixNano(), -furthest <= at.UnixMilli() && at.UnixMilli() <= furthest
}

func (p *parser) headers(f place) (all []kgo.RecordHeader) {
	if f.JSON[0] != '{' {
		p.wrong(f, "a mapping of names to strings")
		return nil
	}
	for _, d := range partsOf(f.Data) {
		h := kgo.RecordHeader{Key: d.Name, Value: d.JSON}
		switch d.JSON[0] {
		case '{', '[':
			p.wrong(place{d, f.path + "." + d.Name}, "a string")
		case 'n':
			h.Value = nil
		case '"':
			h.Value = []byte(textOf(d.JSON))
		}
		all = append(all, h)
	}
	return all
}

// textOf returns the string that JSON has, or "".
func textOf(data []byte) (text string) {
	_ = json.Unmarshal(data, &text)
	return text
}
