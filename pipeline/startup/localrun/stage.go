package localrun

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs one pipeline of a rig: decoders, worker and encoders.

// Stage is a pipeline that runs in a Rig.
type Stage struct {
	Plan   *planner.Plan
	Topics map[string]int32 // that it reads, and how many partitions each has
	Serde  *records.Serde

	LeftOut stream.LeftOut // by having and top, in all commits so far

	declaring
	revising
	rig    *Rig
	ctx    context.Context
	driver *driver // nil until the clock starts
	buffer records.Buffer
	out    records.Outgoing
	inbox  []*kgo.Record              // results of other stages that it has not read yet
	fresh  map[stream.Partition]int64 // the first offset of the batches that are being applied

	follower *stages.Follower                          // of the stages before it
	commits  map[stream.Partition]checkpoint.Committed // its own, for the stages after it
}

// reach returns a stage for each pipeline that records can reach, in the order of the plans.
func (r *Rig) reach(ctx context.Context) ([]*Stage, error) {
	stages, counts := make([]*Stage, len(r.Plans)), maps.Clone(r.Topics)
	for topics := slices.Sorted(maps.Keys(counts)); len(topics) > 0; topics = topics[1:] {
		topic := topics[0]
		for i, plan := range r.Plans {
			if plan.Declares(topic) {
				if stages[i] == nil {
					stages[i] = r.newStage(ctx, plan)
				}
				stages[i].partitions, stages[i].ledger = counts[topic], ledgerOf(plan, counts[topic])
			}
			if !plan.Matches(topic, r.Writers) {
				continue
			}
			if err := plan.CheckTopic(topic); err != nil {
				return nil, err
			}
			if stages[i] == nil {
				stages[i] = r.newStage(ctx, plan)
			}
			stages[i].Topics[topic] = counts[topic]
			for _, sink := range plan.Outputs(topic) {
				if counts[sink] == 0 {
					counts[sink], topics = r.sinkPartitions(plan), append(topics, sink)
				}
			}
		}
	}
	return slices.DeleteFunc(stages, func(s *Stage) bool { return s == nil }), nil
}

func (r *Rig) sinkPartitions(plan *planner.Plan) int32 {
	const most = 64 // more would only cost time
	if r.Backlog {
		return 1
	}
	return int32(min(max(plan.Spec.Sink.Partitions, 1), most))
}

func (r *Rig) newStage(ctx context.Context, plan *planner.Plan) *Stage {
	s := &Stage{Plan: plan, Topics: map[string]int32{}, rig: r, ctx: ctx, fresh: map[stream.Partition]int64{}}
	s.versions, s.nextPass = map[stream.ResultID]uint64{}, stream.None
	s.follower = stages.NewFollower(plan, r.Writers, false)
	s.commits = map[stream.Partition]checkpoint.Committed{}
	s.ledger, s.logs = ledgerOf(plan, 1), map[stream.Partition][]*kgo.Record{}
	for _, topic := range plan.Exact() {
		if !r.Backlog && plan.Matches(topic, nil) {
			s.Topics[topic] = 1
		}
	}
	s.Serde = records.New(plan, slices.Repeat([]*registry.Client{r.Registry.Client}, len(plan.Spec.Sources)), r.Registry.Client, r.Log)
	s.Serde.Count = func(topic string) int { return int(s.Topics[topic]) }
	return s
}

// Unchecked returns the rows that unique could not check.
func (s *Stage) Unchecked() (u engine.Unchecked) {
	if s.driver == nil {
		return u
	}
	return s.driver.Worker.UncheckedRows()
}

// follows reports whether s reads results of another stage.
func (s *Stage) follows(other *Stage) bool {
	for topic := range other.Topics {
		if slices.ContainsFunc(other.Plan.Outputs(topic), func(sink string) bool { return s.Topics[sink] > 0 || s.Declares(sink) }) {
			return true
		}
	}
	return false
}

// waitsForResults reports whether another stage has open windows whose results s will read.
func (s *Stage) waitsForResults() bool {
	return slices.ContainsFunc(s.rig.Stages, func(other *Stage) bool { return other.driver.Held() > 0 && s.follows(other) })
}

// start starts the worker. It makes a dead letter of every late or bad record, to name it.
func (s *Stage) start() (err error) {
	plan := s.Plan.With(func(size *planner.Plan) {
		size.Spec.OnError, size.Spec.Late, size.LettersAllLate = spec.OnErrorDeadLetter, spec.LateDeadLetter, true
		if s.rig.Backlog {
			size.Idle = 0
			size.LeastIdle = 0
		}
	})
	s.driver, err = newDriver(plan, s.Topics, s.ledger, s.rig.now, !s.rig.Backlog, s.take)
	s.driver.again = s.readAgain
	s.driver.untiled = stages.Untiled(s.Plan, s.rig.Writers)
	return err
}

// feed applies the records, if s reads their topic, and the results that wait for it.
func (s *Stage) feed(of []*kgo.Record, pace Pace) error {
	if s.driver == nil {
		if err := s.start(); err != nil {
			return err
		}
	}
	news, err := s.declare(of)
	if err != nil {
		return err
	}
	s.keepForRevisions(of)
	s.keepForRevisions(s.inbox)
	batches, err := s.decode(of)
	if err == nil && len(s.inbox) > 0 {
		batches, err = decodeAll(s.ctx, s.Serde, s.inbox, slices.Clip(batches))
		s.inbox = nil
	}
	if err != nil {
		return err
	}
	closed := make([]int64, len(batches))
	for i := range batches {
		id := batches[i].Partition
		s.fresh[id], closed[i] = s.driver.next[id], s.CommittedThrough(id)
	}
	defer clear(s.fresh)
	s.driver.marks = s.marks()
	if err := s.driver.feed(s.rig.now, pace == Live, batches, news); err != nil {
		return err
	}
	for i := 0; i < len(batches) && s.rig.OnBatch != nil; i++ {
		s.rig.OnBatch(s, &batches[i], closed[i])
	}
	if err := s.settle(); err != nil {
		return err
	}
	if pace != Behind {
		return cmp.Or(s.driver.Worker.Flush(), s.revise(s.rig.now))
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.fresh), stream.Partition.Compare) {
		if err := s.lose(s.driver.Worker.Waiting(id)); err != nil {
			return err
		}
	}
	return nil
}

// decode returns the batch of some records, if s reads their topic. It is valid until the next call.
func (s *Stage) decode(of []*kgo.Record) ([]stream.Batch, error) {
	if len(of) == 0 || s.Topics[of[0].Topic] == 0 {
		return nil, nil
	}
	s.buffer.Reset()
	s.buffer.Reserve(len(of))
	err := s.Serde.Decode(s.ctx, stream.Partition{Topic: of[0].Topic, ID: of[0].Partition}, of, &s.buffer)
	for i := range s.buffer.Batches {
		s.rig.rejectUnreadable(&s.buffer.Batches[i])
	}
	return s.buffer.Batches, err
}

// lose reports the dead letters of the batches that are being applied. Those of earlier ones were
// reported while they waited for their commit.
func (s *Stage) lose(letters []stream.DeadLetter) error {
	for _, d := range letters {
		if from, ok := s.fresh[d.Partition]; ok && d.Offset >= from || s.ledger != nil && !s.rig.Backlog {
			if err := s.rig.OnLoss(s, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// take writes what a commit has.
func (s *Stage) take(c *engine.Commit) error {
	s.keepCommits(c.Offsets)
	addLeftOut(&s.LeftOut, c)
	if err := cmp.Or(s.lose(c.DeadLetters), s.update(c.Updates)); err != nil || len(c.Results) == 0 {
		return err
	}
	if err := s.Serde.Encode(s.ctx, c.Results, &s.out); err != nil {
		return err
	}
	for i, record := range s.out.All {
		result := &c.Results[i]
		// A broker keeps milliseconds. The encoder also looks at the real clock.
		record.Timestamp = time.Unix(0, result.Start+(result.End-result.Start)/2).Truncate(time.Millisecond)
		if err := s.rig.OnResult(s, result, record); err != nil {
			return err
		}
		s.rig.pass(record)
	}
	return nil
}

var byKey = kgo.StickyKeyPartitioner(nil).ForTopic("")

// pass gives a copy of a result to the stages that read its sink.
func (r *Rig) pass(result *kgo.Record) {
	var kept *kgo.Record
	for _, s := range r.Stages {
		partitions := s.Topics[result.Topic]
		if s.Declares(result.Topic) {
			partitions = s.partitions
		}
		if partitions == 0 {
			continue
		}
		if kept == nil {
			kept = records.Clone(result)
			kept.Partition = int32(byKey.Partition(kept, int(partitions)))
			r.number(kept)
		}
		s.inbox = append(s.inbox, kept)
	}
}

// number gives a record the next offset of its partition.
func (r *Rig) number(record *kgo.Record) {
	id := stream.Partition{Topic: record.Topic, ID: record.Partition}
	record.Offset = r.written[id]
	r.written[id]++
}
