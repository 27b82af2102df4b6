package eval

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
)

// This file decides which topic the lines are, and which pipelines read them.

func (r *run) prepare(all []*planner.Plan) (err error) {
	plans, err := r.choose(all)
	if err != nil {
		return err
	}
	readers := slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool { return !p.Matches(r.Topic, all) })
	if len(readers) == 0 {
		return r.errNoReader(plans)
	}
	if err := r.open(readers); err != nil {
		return err
	}
	registry := localrun.NewRegistry()
	plain, err := r.findWriter(registry, readers[0])
	if err != nil {
		return err
	}
	if plans, err = r.adapt(plans, all, plain); err != nil {
		return err
	}
	if plans, err = adaptSpans(plans); err != nil {
		return err
	}
	r.decode = results.Cluster{Registry: registry.Client}.Decoder()
	r.rig, err = localrun.NewRig(r.ctx, localrun.Setup{
		Plans: plans, Writers: all, Topics: map[string]int32{r.Topic: 1}, Registry: registry, Log: r.Log, Backlog: true,
		OnResult: r.onResult, OnLoss: r.onLoss, OnBatch: r.onBatch, IsUnreadable: r.isUnfitAt,
	})
	if err != nil {
		return err
	}
	for _, s := range r.rig.Stages {
		r.accounts[s] = newAccount(s, r.Topic)
		r.accounts[s].repeated.isStamped = !r.Timestamp.IsZero()
	}
	return r.readSpans()
}

// choose returns the plans that may run, and sets the topic.
func (r *run) choose(plans []*planner.Plan) ([]*planner.Plan, error) {
	if r.Only != "" {
		plans = producer.Upstream(plans[slices.IndexFunc(plans, func(p *planner.Plan) bool { return p.Spec.Name == r.Only })], plans)
	}
	names, patterns := sourceTopics(plans)
	switch possible := append(names, patterns...); {
	case r.Topic != "":
	case len(possible) != 1:
		return nil, fmt.Errorf("the specs read several topics. Use --topic to say which one the input belongs to: %s",
			strings.Join(possible, ", "))
	case len(names) == 1:
		r.Topic = names[0]
	default:
		r.Topic = wildcard.ReplaceAllString(patterns[0], "0")
		if !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Matches(r.Topic, plans) }) {
			return nil, fmt.Errorf("use --topic to say which topic the input belongs to; the name must match %s", patterns[0])
		}
	}
	return plans, nil
}

// sourceTopics returns the topics that the input may belong to. Those of window.from are left out, because --spans has
// their records.
func sourceTopics(plans []*planner.Plan) (names, patterns []string) {
	names, patterns = producer.Inputs(plans)
	names = slices.DeleteFunc(names, func(name string) bool {
		return !slices.ContainsFunc(plans, func(p *planner.Plan) bool { return slices.Contains(p.Exact(), name) })
	})
	return names, patterns
}

// errNoReader explains that the topic of --topic is no source of the plans.
func (r *run) errNoReader(plans []*planner.Plan) error {
	if slices.ContainsFunc(plans, func(p *planner.Plan) bool { return p.Declares(r.Topic) }) {
		return fmt.Errorf("--topic: %s is the topic of window.from, so pass the file with its records to --spans", r.Topic)
	}
	names, patterns := sourceTopics(plans)
	return fmt.Errorf("--topic: no pipeline reads %s%s (the source topics are %s)",
		r.Topic, planner.DidYouMean(r.Topic, names), strings.Join(append(names, patterns...), ", "))
}

var wildcard = regexp.MustCompile(`\.[*+]|[*?]|\[0-9\]\+?`)

// findWriter sets the writer. It is that of plain JSON for a table, and if the topic needs a schema and there is none.
func (r *run) findWriter(registry *localrun.Registry, plan *planner.Plan) (plain bool, _ error) {
	p, err := producer.New(registry, r.Schemas)
	if err != nil {
		return false, err
	}
	source, _ := plan.SourceOf(r.Topic)
	r.writer, err = p.Topic(r.Topic, plan.Spec.Sources[source], filepath.Dir(plan.Spec.Pos("").File))
	switch {
	case err != nil:
		return false, err
	case r.writer == nil || r.table != nil:
	case r.Time == nil || len(r.writer.Schemas) == 0 || r.hasTime(plan.Spec.Sources[source].Within):
		return false, nil
	default: // the field stands for Kafka's timestamp, so the lines do not fit the schema
		r.Note(spec.Error{Msg: fmt.Sprintf("%s has no field %s, so the input is read as plain JSON, "+
			"without the defaults of that schema", r.writer.File, r.Time.Field)})
	}
	r.writer, err = p.Topic(r.Topic, spec.Source{Format: spec.FormatJSON})
	return true, err
}

// hasTime reports whether a schema of the writer has the field of --time.
func (r *run) hasTime(within string) bool {
	for _, whole := range r.writer.Schemas {
		if schema, err := whole.Within(within); err == nil {
			if _, ok, _ := schema.Field(r.Time.Field); ok {
				return true
			}
		}
	}
	return false
}

// adapt changes the sources that read the lines. They get the time of the options. Without a schema,
// they read the lines as the JSON that these are: no schema can be inferred from lines that are yet to come.
func (r *run) adapt(plans, all []*planner.Plan, plain bool) (adapted []*planner.Plan, err error) {
	for _, p := range plans {
		if i, _ := p.SourceOf(r.Topic); p.Matches(r.Topic, all) && (plain || r.Time != nil) {
			changed := p.Spec
			changed.Sources = slices.Clone(changed.Sources)
			if plain {
				changed.Sources[i].Format, changed.Sources[i].Schema = spec.FormatJSON, nil
			}
			if r.table != nil { // rows have no envelope
				changed.Sources[i].Within = ""
			}
			if r.Time != nil {
				changed.Sources[i].Time = r.timeOf(changed.Sources[i])
			}
			if p, err = planner.Compile(changed, planner.Options{}); err != nil {
				return nil, err
			}
		}
		adapted = append(adapted, p)
	}
	return adapted, nil
}

// timeOf returns the field of --time, in the time zone that a source names.
func (r *run) timeOf(s spec.Source) *spec.TimeField {
	field := *r.Time
	if s.Time != nil && field.Timezone == nil {
		field.Timezone = s.Time.Timezone
	}
	return &field
}

// start does what the start of a worker does, with the first records as its sample.
func (r *run) start() error {
	r.started = true
	var values [][]byte
	for _, record := range r.batch {
		if record.Value != nil && len(values) < sample {
			values = append(values, record.Value)
		}
	}
	r.completeSample(values)
	for _, s := range r.rig.Stages {
		if i, _ := s.Plan.SourceOf(r.Topic); s.Topics[r.Topic] > 0 && s.Plan.Spec.Sources[i].Time == nil && r.Timestamp.IsZero() {
			return r.noTime(s.Plan.Spec, s.Plan.Spec.Sources[i])
		}
		r.warnOfYears(s, values)
		warnings, err := producer.Start(r.ctx, s, map[string]*producer.Topic{r.Topic: r.writer}, map[string][][]byte{r.Topic: values})
		if err != nil {
			return err
		}
		for _, w := range warnings {
			w.Msg = "warning: " + w.Msg
			r.Note(w)
		}
	}
	return nil
}

func (r *run) noTime(p spec.Pipeline, source spec.Source) error {
	if source.Format == spec.FormatText {
		return noTimeInText(p, source)
	}
	path := source.Path + ".time"
	flag, edits := "FIELD", []advice.Edit{advice.Set(path, "FIELD")}
	name, unit := timeIn(r.firstLines[0])
	if r.table != nil && r.table.ProposedTime() != "" {
		name = r.table.ProposedTime()
		unit = ""
	}
	if name != "" && unit == "" {
		flag, edits = name, []advice.Edit{advice.Set(path, name)}
	} else if name != "" {
		flag, edits = name+":"+unit, []advice.Edit{advice.Set(path+".field", name), advice.Set(path+".unit", unit)}
	}
	return spec.Errors{p.Errorf(source.Path, "the source takes its event time from Kafka timestamps, "+
		"which an input file does not have. "+
		"Name the field that holds the time with `--time %s`, or write %s", flag, p.Advise(edits...))}
}

// timeIn returns the first field of an object that looks like a time of this century, and its unit
// if that is not the default.
func timeIn(object []byte) (name, unit string) {
	if !json.Valid(object) {
		return "", ""
	}
	for name, value := range jsonlines.Parts(object) {
		text := strings.Trim(string(value), `"`)
		if _, err := time.Parse(time.DateOnly, text[:min(len(text), len(time.DateOnly))]); err == nil {
			return name, ""
		}
		x, _ := strconv.ParseFloat(text, 64)
		for _, unit := range []string{"", "ms", "us", "ns"} {
			if x > 946e6 && x < 4100e6 {
				return name, unit
			}
			x /= 1000
		}
	}
	return "", ""
}

var errNoRecords = errors.New("the input has no records; expected one JSON record per line, a JSON array of records, " +
	"CSV with a header, or lines of text for `format: text`")
