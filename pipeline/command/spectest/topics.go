package spectest

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
)

// This file decides which topics the records of a test go to, and writes their keys and values.

// scope is what decides the topic of a record that names none.
type scope struct {
	only *planner.Plan
	file string
}

type defaultTopic struct {
	name    string // "": several are possible
	choices string
}

// defaultTopic looks at the nearest pipelines: those in the file of the test, else in its folder, else
// all. So a test means the same when the specs of other teams are loaded with it.
func (s *suite) defaultTopic(t *test) defaultTopic {
	key := scope{t.only, t.Pos.File}
	d, ok := s.defaults[key]
	if ok {
		return d
	}
	near := []*planner.Plan{t.only}
	if t.only == nil {
		near = s.nearest(t.Pos.File)
	}
	names, patterns := producer.Inputs(near)
	d.choices = words.List(slices.Concat(names, patterns), 8)
	if len(names) == 1 && len(patterns) == 0 {
		d.name = names[0]
	}
	s.defaults[key] = d
	return d
}

func (s *suite) nearest(file string) []*planner.Plan {
	for _, of := range []func(string) string{filepath.Clean, filepath.Dir} {
		var near []*planner.Plan
		for _, p := range s.plans {
			if of(p.Spec.Pos("").File) == of(file) {
				near = append(near, p)
			}
		}
		if len(near) > 0 {
			return near
		}
	}
	return s.plans
}

// address gives each record its topic, and returns how many partitions the topics have.
func (s *suite) address(t *test) (map[string]int32, error) {
	counts := map[string]int32{}
	for _, r := range t.records {
		if r.Topic == "" {
			d := s.defaultTopic(t)
			if r.Topic = d.name; d.name == "" {
				return nil, r.errorf("the record needs a topic, because several are possible: %s", d.choices)
			}
		}
		if counts[r.Topic] == 0 && !slices.ContainsFunc(s.plans, func(p *planner.Plan) bool {
			return p.Matches(r.Topic, s.plans) || p.Declares(r.Topic) || excludes(p, r.Topic)
		}) {
			names, _ := producer.Inputs(s.plans)
			return nil, r.errorf("no pipeline reads the topic %s%s", r.Topic, planner.DidYouMean(r.Topic, names))
		}
		counts[r.Topic] = max(counts[r.Topic], r.Partition+1)
	}
	return counts, nil
}

// excludes reports whether a pipeline leaves out a topic on purpose, which a test may show.
func excludes(p *planner.Plan, topic string) bool {
	return slices.ContainsFunc(p.Spec.Sources, func(s spec.Source) bool {
		return slices.ContainsFunc(s.Exclude, func(glob string) bool { return stream.GlobMatches(glob, topic) })
	})
}

// produce writes the keys and values of the records that a stage reads. It returns the writers of
// their topics, and of the others that have a schema in a file.
func (s *suite) produce(t *test, stages []*localrun.Stage) (map[string]*producer.Topic, error) {
	byTopic, writers := map[string][]*record{}, map[string]*producer.Topic{}
	for _, stage := range stages {
		for topic := range stage.Topics {
			byTopic[topic] = nil
		}
	}
	for _, r := range t.records {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		source, read := producer.SourceOf(topic, stages)
		isSink := slices.ContainsFunc(stages, func(s *localrun.Stage) bool { return s.Plan.Writes(topic) })
		if !read || isSink && len(byTopic[topic]) == 0 {
			continue
		}
		w, err := s.writer(t, topic, source, byTopic[topic])
		if err != nil {
			return nil, err
		}
		for _, r := range byTopic[topic] {
			if err := r.write(w, source); err != nil {
				return nil, err
			}
		}
		writers[topic] = w
	}
	return writers, nil
}

func (s *suite) writer(t *test, topic string, source spec.Source, records []*record) (*producer.Topic, error) {
	folders := []string{filepath.Dir(t.Pos.File)}
	if t.recordsFile != "" {
		folders = append(folders, filepath.Dir(t.recordsFile))
	}
	w, err := s.producer.Topic(topic, source, folders...)
	if w != nil || err != nil {
		return w, err
	}
	var values [][]byte
	for _, r := range records {
		if r.hasData() {
			values = append(values, r.value.JSON)
		}
	}
	if len(values) == 0 {
		return nil, nil
	}
	return s.producer.Infer(values)
}

func (r *record) hasData() bool { return r.value.given() && string(r.value.JSON) != "null" }

func (r *record) write(w *producer.Topic, source spec.Source) (err error) {
	if r.key.given() {
		if r.Key, err = producer.Key(source, r.key.JSON); err != nil {
			return r.key.errorf("%v", err)
		}
	}
	switch {
	case r.raw.given():
		r.Value = []byte(textOf(r.raw.JSON))
	case r.hasData():
		if r.Value, err = w.Value([]byte{}, r.value.JSON); err != nil { // nil would be a tombstone
			return r.value.errorf("%v", err)
		}
	}
	return nil
}

// failures returns an error as the failures of a test.
func (t *test) failures(err error) []spec.Error {
	if errs, ok := errors.AsType[spec.Errors](err); ok {
		return errs
	}
	if e, ok := errors.AsType[spec.Error](err); ok {
		return []spec.Error{e}
	}
	return []spec.Error{t.errorf("%v", err)}
}
