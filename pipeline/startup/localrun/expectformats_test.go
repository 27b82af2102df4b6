package localrun_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests source.expect with the real decoders, which the simulator does not have. It runs three kinds of specs over
// the same records:
//
//	without the conditions        gives the bytes of the results, their other warnings, and the outcome of each record
//	with a condition in where     loses the rows for which that is false or missing, or reads a value of the wrong type
//	with all of them in expect    has to equal the first, and to mark exactly the results that have lost rows in the second

// These are the situations that each family has to reach.
const (
	cleanResults    = "clean results"
	markedResults   = "marked results"
	mistypedRecords = "cases with a wrong type"
	severalRows     = "results of several rows"
	badRecords      = "cases with a record that is bad anyway"
)

func TestExpectInEveryFormat(t *testing.T) {
	for _, f := range families() {
		t.Run(f.name, func(t *testing.T) {
			reached := map[string]int{}
			for seed := range uint64(testsize.Seeds(40, 2000)) {
				c := f.drawCase(t, rand.New(rand.NewPCG(seed, 0)))
				if err := c.check(t, reached); err != nil {
					t.Errorf("seed %d: %v\n%v", seed, err, c)
				}
			}
			t.Log(reached)
			situations := []string{cleanResults, markedResults, mistypedRecords, badRecords}
			if joins[f.name] != nil {
				situations = append(situations, severalRows)
			}
			for _, situation := range situations {
				if reached[situation] == 0 {
					t.Errorf("there were no %s", situation)
				}
			}
		})
	}
}

type expectCase struct {
	*family
	spec       spec.Pipeline // without the conditions
	conditions []string
	plain      *planner.Plan
	filtering  []*planner.Plan // each has one of the conditions in where
	records    []drawnRecord
	poll       int  // how many records are decoded at a time
	starts     bool // the checks of a start see the first record
}

// drawCase draws until the spec is valid, and where accepts each of the conditions. expect has to refuse the others too.
func (f *family) drawCase(t *testing.T, r *rand.Rand) *expectCase {
	c := &expectCase{family: f, records: f.drawRecords(t, r), poll: oneOf(r, 1, 5, 100), starts: r.IntN(3) == 0}
	for {
		c.spec, c.conditions = f.drawSpec(t, r)
		if c.compileOthers() == nil {
			return c
		}
		if _, err := c.compile(func(s *spec.Source) { s.Expect = c.conditions }); err == nil {
			t.Errorf("expect accepts what is otherwise refused: %v\n%v", c.compileOthers(), c)
		}
	}
}

// compileOthers compiles the specs without expect.
func (c *expectCase) compileOthers() (err error) {
	c.filtering = nil
	for _, condition := range c.conditions {
		plan, err := c.compile(func(s *spec.Source) {
			// In an expression of its own, the spec's where can read a field in another type than the condition does.
			s.Derive = append(slices.Clone(s.Derive), spec.Named{Name: "kept", Text: "not not (" + cmp.Or(s.Where, "true") + ")"})
			s.Where = "kept and (" + condition + ")"
		})
		if err != nil {
			return err
		}
		c.filtering = append(c.filtering, plan)
	}
	c.plain, err = planner.Compile(c.spec, planner.Options{})
	return err
}

func (c *expectCase) compile(change func(*spec.Source)) (*planner.Plan, error) {
	p := c.spec
	p.Sources = slices.Clone(p.Sources)
	change(&p.Sources[0])
	return planner.Compile(p, planner.Options{})
}

func (c *expectCase) String() string {
	p := c.spec
	s := p.Sources[0]
	text := fmt.Sprintf("expect %q, where %q, derive %v, time %v, within %q, key %q, fields %v, group_by %v, series %v, %v %v\n",
		c.conditions, s.Where, s.Derive, s.Time, s.Within, s.Key, s.Fields, p.GroupBy, p.Series, p.Operations, p.Aggregates)
	for i, record := range c.records {
		for _, part := range record.parts {
			text += fmt.Sprintf("record %d: %s in %.60s, key %.40q, header %.20q\n", i, part.Name, part.Record, record.Key, record.Headers[1].Value)
		}
	}
	return text
}

func (c *expectCase) check(t *testing.T, reached map[string]int) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	plan, err := c.compile(func(s *spec.Source) { s.Expect = c.conditions })
	if err != nil {
		return fmt.Errorf("expect refuses what where accepts: %w", err)
	}
	var records []kgo.Record
	for _, record := range c.records {
		records = append(records, record.Record)
	}
	want := c.run(t, c.plain, records)
	got := c.run(t, plan, records)
	for i := range min(len(got.transcript), len(want.transcript)) {
		if got.transcript[i] != want.transcript[i] {
			return fmt.Errorf("expect has changed the output\nwith:    %s\nwithout: %s", got.transcript[i], want.transcript[i])
		}
	}
	reached[badRecords] += min(len(want.lost), 1)

	failing := c.failingResults(t, reached)
	for id, count := range got.counts {
		if count > 1 {
			reached[severalRows]++
		}
		if got.isMarked[id] != failing[id] {
			return fmt.Errorf("the result %s is marked: %t, and has a failing row: %t", id, got.isMarked[id], failing[id])
		}
		reached[map[bool]string{false: cleanResults, true: markedResults}[failing[id]]]++
	}
	return nil
}

// failingResults returns the results that lose rows if a condition is in where. The parts of the records are sent one by one,
// so that a wrong type in one of them cannot affect another.
func (c *expectCase) failingResults(t *testing.T, reached map[string]int) map[string]bool {
	var parts []kgo.Record
	for _, record := range c.records {
		for _, part := range record.parts {
			record.Value = part.value
			parts = append(parts, record.Record)
		}
	}
	all := c.run(t, c.plain, parts)
	failing := map[string]bool{}
	for _, plan := range c.filtering {
		passing := c.run(t, plan, parts)
		for id, count := range all.counts {
			if passing.counts[id] < count {
				failing[id] = true
			}
		}
		if len(passing.lost) > len(all.lost) {
			reached[mistypedRecords]++
		}
	}
	return failing
}

// output is what a plan has made of some records. A result is identified by its group and its start.
type output struct {
	transcript []string // has all that expect must not change, and ends with the counts of outcomes
	counts     map[string]int64
	isMarked   map[string]bool
	lost       []int64 // offsets
}

// addResult notes the bytes of a result. In Avro they have the id of its schema, so they also stand for its fields and types.
func (o *output) addResult(_ *localrun.Stage, r *stream.Result, record *kgo.Record) error {
	id := fmt.Sprint(r.Key, " ", r.Start)
	warnings := r.Warnings.Shown()
	o.counts[id] = r.Count
	o.isMarked[id] = warnings.Has(stream.UnexpectedValues)
	o.transcript = append(o.transcript, fmt.Sprintf("result %q %q %v", record.Key, record.Value, warnings&^stream.UnexpectedValues))
	return nil
}

func (o *output) addLoss(_ *localrun.Stage, d stream.DeadLetter) error {
	o.lost = append(o.lost, d.Offset)
	o.transcript = append(o.transcript, fmt.Sprintf("dead letter %d: %s", d.Offset, d.Reason))
	return nil
}

func (c *expectCase) run(t *testing.T, plan *planner.Plan, records []kgo.Record) *output {
	o := &output{counts: map[string]int64{}, isMarked: map[string]bool{}}
	rig, err := localrun.NewRig(t.Context(), localrun.Setup{
		Plans: []*planner.Plan{plan}, Topics: map[string]int32{"t": 1}, Registry: c.registry, OnResult: o.addResult, OnLoss: o.addLoss,
	})
	must(t, err)
	if c.starts { // Records follow a refused start too, because a running pipeline can meet any new shape.
		first := c.records[0].parts[0]
		_, err := producer.Start(t.Context(), rig.Stages[0], map[string]*producer.Topic{"t": first.topic}, map[string][][]byte{"t": {first.value}})
		o.transcript = append(o.transcript, fmt.Sprint("start: ", err))
	}
	var log []*kgo.Record
	for i, record := range records {
		record.Topic = "t"
		record.Offset = int64(i)
		record.Timestamp = shapeTime
		log = append(log, &record)
	}
	for poll := range slices.Chunk(log, c.poll) {
		if err == nil {
			err = rig.Feed(shapeTime.UnixNano(), poll, localrun.Behind)
		}
	}
	if err == nil {
		err = rig.Finish()
	}
	o.transcript = append(o.transcript, fmt.Sprintf("outcomes %+v, error %v", rig.Stages[0].Outcomes("t"), err))
	return o
}
