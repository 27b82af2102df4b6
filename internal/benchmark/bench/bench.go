// Package bench measures for `aggrun bench` and for internal/tools/bench. It compares how fast a pipeline works through
// the backlog of a topic with how fast a consumer can read that topic without decoding anything. That read-only consumer
// is called the floor, because no pipeline can be expected to take less time.
//
// Begin with Bench.Run, which takes these steps for each workload (a Work):
//
//  1. It creates the topics and fills them with records (workload.go, record.go).
//  2. It runs several turns. A turn measures the floor (floor.go) and the pipeline (aggregate.go). If idle pipelines
//     were asked for, it also measures the pipeline with those running beside it (idle.go).
//  3. It returns the measurements, which a Report prints as text or JSON (measures.go, report.go).
//
// Each measurement has a process of its own, so that the CPU time and memory are those of one Job alone. These
// processes run aggrun with a hidden flag (measure.go). They take turns at going first, and a ratio only
// compares two processes of the same turn, so a machine that is slow for a while affects both sides alike.
//
// Every topic, consumer group and subject that a run creates has the same random prefix. They are deleted when the
// workload is done, even after an interruption (cluster.go).
package bench

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// Work is a load, and a pipeline that aggregates it. The pipeline's sources are replaced by the bench's topics.
type Work struct {
	Name     string
	Doc      string
	Goal     float64 // the ratio to the floor that aggrun must reach on two cores; 0: none
	Load     Load
	Pipeline Chosen
}

// Bench says what to measure, and on which cluster.
type Bench struct {
	Cluster Cluster
	Works   []Work
	WarmUp  int    // first turns of each work, which do not count
	Runs    int    // turns that count
	Idle    int    // idle pipelines; each turn then has one more process, which runs them beside the measured one
	Profile string // folder for CPU profiles; "" writes none
	Program Program
	Tell    io.Writer // progress
}

// Run measures one work after another.
func (b Bench) Run(ctx context.Context) ([]Outcome, error) {
	if b.Profile != "" {
		if err := os.MkdirAll(b.Profile, 0o755); err != nil {
			return nil, err
		}
	}
	var all []Outcome
	for _, w := range b.Works {
		o, err := b.measure(ctx, w)
		if ctx.Err() != nil {
			return all, errors.New("the benchmark was interrupted, and its topics and schemas were removed")
		}
		if err != nil {
			return all, fmt.Errorf("%s: %w", w.Name, err)
		}
		all = append(all, o)
	}
	return all, nil
}

// measure measures one work. Its topics have names that no other work uses.
func (b Bench) measure(ctx context.Context, w Work) (o Outcome, err error) {
	p, err := w.Pipeline.Load()
	if err != nil {
		return o, err
	}
	if err = w.Load.setFormat(p); err != nil {
		return o, err
	}
	name, topics := names(w.Load.Topics)
	if _, err := onto(p, name, name, topics); err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, b.Cluster.clear(name)) }()
	o = Outcome{Work: w.Name, Doc: w.Doc, Goal: w.Goal, Load: w.Load, Idle: b.Idle}
	if o.Filled, err = b.fill(ctx, w.Load, topics); err != nil {
		return o, err
	}
	if b.Idle > 0 {
		if _, err := b.Cluster.prepare(ctx, w.Load, idleTopics(name, b.Idle, len(p.Sources))); err != nil {
			return o, err
		}
	}
	o.describe(b.Tell)
	err = b.turns(ctx, &o, w, Job{
		Cluster: b.Cluster, Name: name, Topics: topics, Sinks: name,
		Records: w.Load.Records, Ordered: w.Load.Disorder == 0, Pipeline: &w.Pipeline,
		CloseOpen: w.Load.Daily,
	})
	return o, err
}

// turns runs the turns of a work. The first ones are the warm-up and do not count.
// Each turn has a name of its own, but all write to the same sinks, like pipelines
// that have run for a while. The warm-up creates the sinks: the first commit to a
// new topic costs a broker milliseconds for each partition, because it creates and
// maps the index files.
func (b Bench) turns(ctx context.Context, o *Outcome, w Work, j Job) error {
	name := j.Name
	for n := range b.WarmUp + b.Runs {
		j.Name = fmt.Sprintf("%s-r%d", name, n)
		counts := n >= b.WarmUp
		if b.Profile != "" && counts {
			j.Profile = filepath.Join(b.Profile, fmt.Sprintf("%s-%d", b.label(w), n-b.WarmUp+1))
		}
		t, err := b.turn(ctx, n, name, j)
		if err != nil {
			return err
		}
		t.Figures = o.figures(t)
		if counts {
			o.add(t)
		}
		t.print(b.Tell, n-b.WarmUp+1)
	}
	return nil
}

// label returns a name for a work. It includes the number of records if works of
// the same name differ in it.
func (b Bench) label(w Work) string {
	for _, other := range b.Works {
		if other.Name == w.Name && other.Load.Records != w.Load.Records {
			return fmt.Sprintf("%s-%d", w.Name, w.Load.Records)
		}
	}
	return w.Name
}

func names(topics int) (name string, all []string) {
	id := make([]byte, 5)
	_, _ = rand.Read(id) // never fails
	name = "aggrun-bench-" + hex.EncodeToString(id)
	for i := range topics {
		all = append(all, fmt.Sprintf("%s-%03d", name, i))
	}
	return name, all
}

func (b Bench) fill(ctx context.Context, l Load, topics []string) (Filled, error) {
	schemas, err := b.Cluster.prepare(ctx, l, topics)
	if err != nil {
		return Filled{}, err
	}
	return newFiller(l, topics, schemas, time.Now()).fill(ctx, b.Cluster)
}

// turn runs turn n: the floor, the pipeline alone, and the pipeline with idle ones.
// Each turn starts with another of them. The names of idle pipelines are the same
// in all turns, so each turn finds them as the last one left them.
func (b Bench) turn(ctx context.Context, n int, name string, j Job) (t Turn, err error) {
	floor, beside := j, j
	floor.Pipeline = nil
	beside.Name, beside.Idle, beside.IdleName = j.Name+"-idle", b.Idle, name
	if j.Profile != "" {
		j.Profile, floor.Profile, beside.Profile = j.Profile+".pprof", j.Profile+"-floor.pprof", j.Profile+"-idle.pprof"
	}
	steps := []func() error{
		func() (err error) { t.Floor, err = b.Program.measure(ctx, floor); return err },
		func() (err error) { t.Run, err = b.Program.measure(ctx, j); return err },
	}
	if b.Idle > 0 {
		steps = append(steps, func() error {
			s, err := b.Program.measure(ctx, beside)
			t.WithIdle = &s
			return err
		})
	}
	for i := range steps {
		if err := steps[(n+i)%len(steps)](); err != nil {
			return t, err
		}
	}
	return t, nil
}
