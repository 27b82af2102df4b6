package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
)

// idleName returns the name of idle pipeline i of a bench.
func idleName(bench string, i int) string { return fmt.Sprintf("%s-idle-%03d", bench, i) }

// idleTopics returns the empty topics of n idle pipelines. Each pipeline has one
// topic for each of its sources.
func idleTopics(bench string, n, sources int) (all []string) {
	for i := range n {
		for s := range sources {
			all = append(all, fmt.Sprintf("%s-%d", idleName(bench, i), s))
		}
	}
	return all
}

// standby is a set of idle pipelines that run in this process.
type standby struct {
	cancel  context.CancelFunc
	running sync.WaitGroup
	err     error // why they ended before they were stopped
}

// joining bounds how long it may take until all idle pipelines poll.
const joining = 10 * patience

// settling is a pause after that, so that they are idle and no longer starting. Tests
// that measure nothing shorten it.
var settling = 5 * time.Second

// standBy runs the job's idle pipelines, if it has any, and returns once they poll
// their topics. They run until they are stopped. They do not stop at the end of
// their topics, because they start there.
func (j Job) standBy(ctx context.Context, log *slog.Logger) (*standby, error) {
	s := &standby{}
	ctx, s.cancel = context.WithCancel(ctx)
	plans, err := j.idlePlans()
	if err != nil || len(plans) == 0 {
		return s, err
	}
	polling := make(polls, answersEach*len(plans))
	cfg := j.config(plans[0], log, polling)
	s.running.Go(func() { s.run(ctx, cfg, plans) })
	if err := awaitPolls(ctx, polling); err != nil {
		return nil, errors.Join(err, s.stop())
	}
	return s, nil
}

func (j Job) idlePlans() (plans []*planner.Plan, err error) {
	if j.Idle == 0 {
		return nil, nil
	}
	p, err := j.Pipeline.Load()
	if err != nil {
		return nil, err
	}
	topics, sources := idleTopics(j.IdleName, j.Idle, len(p.Sources)), len(p.Sources)
	for i := range j.Idle {
		name := idleName(j.IdleName, i)
		plan, err := j.plan(name, name, topics[i*sources:(i+1)*sources])
		if err != nil {
			return nil, err
		}
		plans = append(plans, plan)
	}
	return plans, nil
}

func (s *standby) run(ctx context.Context, cfg supervisor.Config, plans []*planner.Plan) {
	_, err := supervisor.Run(ctx, cfg, plans)
	if ctx.Err() != nil {
		return
	}
	s.err = fmt.Errorf("the idle pipelines stopped unexpectedly: %w", err)
	s.cancel() // there is nothing left to wait for
}

// stop ends the idle pipelines. It returns an error if they had ended by
// themselves, because the measurement is then void.
func (s *standby) stop() error {
	s.cancel()
	s.running.Wait()
	return s.err
}

// polls is a kgo hook that counts answers to fetches of idle pipelines. A session
// fetches nothing before it has joined and its worker has taken its partitions.
type polls chan struct{}

// answersEach is the number of answers to wait for, for each pipeline. All
// pipelines receive them at the same pace.
const answersEach = 2

// OnBrokerE2E counts answers to fetches.
func (p polls) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key != kmsg.Fetch.Int16() || e2e.Err() != nil {
		return
	}
	select {
	case p <- struct{}{}:
	default: // there are enough
	}
}

func awaitPolls(ctx context.Context, polling polls) error {
	limit, cancel := context.WithTimeout(ctx, joining)
	defer cancel()
	for i := range cap(polling) {
		select {
		case <-polling:
		case <-limit.Done():
			return fmt.Errorf("the idle pipelines received only %d of %d fetch responses: %w", i, cap(polling), limit.Err())
		}
	}
	select {
	case <-ctx.Done():
	case <-time.After(settling):
	}
	return ctx.Err()
}
