package backfill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/checks/preflight"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs the backfill by which a worker revises windows: of one shard, and into its updates topic alone.
//
// The passes of a shard share a transactional id, and each takes it over before it reads the updates topic. So nobody
// adds to what it has found. A former owner may still take the id back with a scan that is older than the last
// revision. Then its results have fewer records, and are not written (Client.differs).

// Pass is one revision, with what it needs of the live pipeline.
type Pass struct {
	engine.Revision
	Plan     *planner.Plan // of its window size alone
	Group    string
	Cluster  *cluster.Client
	Schemas  *cluster.Schemas
	Serde    *records.Serde // the worker's, so that revised results have the fields and the schema of final ones
	Producer []kgo.Opt      // with the transactional id of the shard
}

// Revised says what a pass has done. That is valid after an error too.
type Revised struct {
	Results int64 // written
	Forgot  bool  // retention may have removed rows that records of the windows repeat

	// The windows that were left out, each as the span from the start of the first to the end of the last.
	Cut     engine.Gap // retention or compaction has removed records of them
	Fewer   engine.Gap // they would have fewer records than their last versions
	Refused engine.Gap // the updates topic refuses their results
	Refusal error      // why it does
}

// Run computes the windows again, and writes the results that differ from their last versions.
func (p *Pass) Run(ctx context.Context) (Revised, error) {
	var done Revised
	if p.After >= p.Through {
		return done, nil
	}
	plan := planner.Open(PlanOf(p.Plan, revising))
	src := Source{Plan: plan.Plan, Known: preflight.Known{Group: p.Group}, Cluster: p.Cluster, Schemas: p.Schemas, Log: slog.New(slog.DiscardHandler)}
	for _, name := range p.Topics {
		src.Topics = append(src.Topics, &preflight.Topic{Name: name, Sink: plan.Sink(name)})
	}
	from := plan.Undecided(p.After)
	j, err := scanShard(ctx, src, Request{From: time.Unix(0, from), To: time.Unix(0, p.Through), Mode: revising}, p.Name)
	if j.incompleteThrough >= plan.FirstEnd(plan.Pane(p.After)) {
		done.Cut = engine.Gap{From: from, To: min(j.incompleteThrough, p.Through)}
	}
	done.Forgot = j.dedupIncomplete
	if errors.As(err, new(NoWindow)) {
		return done, nil
	}
	if err != nil {
		return done, err
	}
	err = p.compute(ctx, j, &done)
	return done, err
}

func (p *Pass) compute(ctx context.Context, j *Job, done *Revised) error {
	producer, err := kgo.NewClient(p.Producer...)
	if err != nil {
		return fmt.Errorf("kafka client: %w", err)
	}
	defer closeAfter(ctx, producer)()
	if _, _, err := producer.ProducerID(ctx); err != nil {
		return cluster.Denied(err, "take over the transactional id of revisions")
	}
	alone, err := j.newStandaloneClient(ctx, p.Serde, producer, done)
	if err != nil {
		return err
	}
	defer alone.consumer.Close()
	client, err := j.Client(ctx, alone, &Report{})
	if err != nil {
		return err
	}
	for w := engine.NewWorker(j.Plan, client, false); !w.Finished(); {
		if err := w.Step(); err != nil {
			return err
		}
	}
	done.Fewer = client.windowsWithTooFew
	return client.CheckOvertaken()
}

// closeAfter closes a producer soon after ctx has ended, or when the result is called. Nothing else makes kgo give up
// records that a broker may have stored, and the worker waits for its pass before it stops or joins again.
func closeAfter(ctx context.Context, producer *kgo.Client) (closeNow func()) {
	once := sync.OnceFunc(producer.Close)
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(abortTimeout, once) })
	return func() {
		stop()
		once()
	}
}
