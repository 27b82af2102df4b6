package supervisor

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/member"
)

// This file notices that the sink's registry has lost the schemas of the results.
//
// Suppose that the results of a sink have id 7, and that the registry comes back empty and gives 7 to another subject.
// No write fails, so only asking for id 7 shows that consumers now misread the results. The schema is then registered
// again and gets id 31, with which the next results are written. All earlier ones need a backfill.

const (
	// sinkChecksEvery is the pause between two checks, as a multiple of Timing.Discover.
	sinkChecksEvery = 6
	// sinksPerCheck limits the requests of a healthy worker. An empty registry shows in any of its sinks.
	sinksPerCheck = 20
)

// sinkIDs holds the ids with which results are written. A serde reports to it in place of the board.
type sinkIDs struct {
	*problems.Board

	mu      sync.Mutex
	current map[string]sinkID // by sink
	// replaced has the first id of a sink that has been replaced since the last check. A restart or a new field may be
	// the first to meet the empty registry, and then only the replaced id shows the loss.
	replaced map[string]sinkID
}

func newSinkIDs(board *problems.Board) *sinkIDs {
	return &sinkIDs{Board: board, current: map[string]sinkID{}, replaced: map[string]sinkID{}}
}

// sinkID is one registration of a sink's schema.
type sinkID struct {
	id            int32
	shape         string
	since         time.Time
	registerAgain func(context.Context) error
}

// shapeOf returns the names and types in a schema of results. Texts cannot be compared, since registries rewrite them.
func shapeOf(schema *format.Schema) string {
	shape := []string{schema.Root().Name}
	for _, f := range schema.Root().Fields {
		shape = append(shape, f.Name, f.Type.String())
	}
	return strings.Join(shape, " ")
}

// Registered notes the id with which the results of a sink are written from now on.
func (s *sinkIDs) Registered(sink string, id int32, schema *format.Schema, registerAgain func(context.Context) error) {
	now := sinkID{id: id, shape: shapeOf(schema), since: time.Now(), registerAgain: registerAgain}
	s.mu.Lock()
	defer s.mu.Unlock()
	old, hadID := s.current[sink]
	_, awaitsCheck := s.replaced[sink]
	if hadID && !awaitsCheck && (old.id != now.id || old.shape != now.shape) {
		s.replaced[sink] = old
	}
	s.current[sink] = now
}

// of returns the ids of a sink. An id that the sink does not have is zero.
func (s *sinkIDs) of(sink string) (current, replaced sinkID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current[sink], s.replaced[sink]
}

// forgetReplaced notes that the replaced id of a sink has been checked.
func (s *sinkIDs) forgetReplaced(sink string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.replaced, sink)
}

// sinkChecker asks the sink's registry whether it still has these ids.
type sinkChecker struct {
	ids      *sinkIDs
	registry *registry.Client
	work     *member.Pipeline
}

// watch checks the sinks in turn in the background, until stop is called. After a loss it checks all of them.
func (c *sinkChecker) watch(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(inquiry.Recheck(ctx))
	var watcher guard.Group
	watcher.Go(func() {
		anyLost := false
		for turn := 0; cluster.Pause(ctx, sinkChecksEvery*c.work.Timing.Discover) == nil; turn++ {
			var all []string
			for _, topic := range c.work.Topics.Names() {
				all = append(all, c.work.Plan.Outputs(topic)...)
			}
			slices.Sort(all)
			all = slices.Compact(all)
			parts := slices.Collect(slices.Chunk(all, sinksPerCheck))
			if anyLost || len(parts) > 0 && c.checkSinks(ctx, parts[turn%len(parts)]) {
				anyLost = c.checkSinks(ctx, all)
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// checkSinks reports whether the registry has lost the schema of any of some sinks, or may have.
func (c *sinkChecker) checkSinks(ctx context.Context, sinks []string) bool {
	var anyLost atomic.Bool
	cluster.Each(sinks, func(sink string) {
		f, lags := c.checkSink(ctx, sink)
		if lags {
			anyLost.Store(true)
		}
		if f.Code != "" && ctx.Err() == nil {
			anyLost.Store(true)
			c.work.Problems.Observe(f.On(sink))
		}
	})
	return anyLost.Load()
}

// checkSink registers the schema of a sink again if it is lost. The finding is zero if no results are affected, or
// if the registry does not answer. lags says that it lacks the sink's new id, so that only a later check can tell.
func (c *sinkChecker) checkSink(ctx context.Context, sink string) (f finding.Finding, lags bool) {
	current, _ := c.ids.of(sink)
	if lost, _ := c.isLost(ctx, sink, current); lost {
		if err := current.registerAgain(ctx); err != nil {
			return finding.Problem(finding.SinkSchemaLost, "The sink registry has lost schema id %d, with which the results in "+
				"topic %s are still being written, and registering it again has failed: %s", current.id, sink, words.Stop(err.Error())).
				Do("Restore the registry with its original ids, or fix this cause and then backfill the results."), false
		}
	}
	current, replaced := c.ids.of(sink)
	if replaced.shape == "" {
		return f, false
	}
	lags, answered := c.isLost(ctx, sink, current)
	if lags || !answered {
		return f, lags // A node that lacks the new id may just not have received the old one either.
	}
	lost, answered := c.isLost(ctx, sink, replaced)
	if answered {
		c.ids.forgetReplaced(sink)
	}
	if !lost {
		return f, false
	}
	return finding.Problem(finding.SinkSchemaLost, "The sink registry has lost schema id %d, so consumers cannot decode or may "+
		"misread the results that were written to topic %s before %s. Later results have schema id %d.",
		replaced.id, sink, cluster.Moment(current.since.UnixNano()), current.id).
		Do("Once all workers have reported this, run the backfill command to write the earlier results again. " +
			"Restart the consumers and the workers too, because they have cached the old ids.").
		Run(c.work.Commands.Backfill("", "", "--overwrite")).Itemize(), false
}

// isLost reports whether the registry has no schema under an id, or another one.
func (c *sinkChecker) isLost(ctx context.Context, sink string, ours sinkID) (lost, answered bool) {
	if ours.shape == "" {
		return false, false
	}
	found, err := c.registry.ByID(ctx, sink+"-value", ours.id)
	if err != nil && !errors.As(err, new(*registry.SchemaError)) {
		return false, false
	}
	return found == nil || shapeOf(found) != ours.shape, true
}
