package member

import (
	"time"

	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file decides when a pipeline is relaxed, which saves the requests and connections that a hosted Kafka bills.
//
// Between the ends of two long windows, nobody waits for a record to be read. So a relaxed pipeline fetches every
// 660 ms instead of every 110 ms (pace.go), and commits offsets alone every 7 s instead of every second
// (engine/cadence.go). Results still wait only 200 ms for their commit.
//
// Turns are short while results wait for their commit. Otherwise this could happen on two brokers:
//
//  1. An idle partition gets a record for a window that is about to end. The fetch for its broker is being held back.
//  2. The other broker brings a record that closes the window, since windows do not wait for idle partitions.
//  3. The results are committed 200 ms later. The first record is fetched after that, and is late.

const (
	// relaxedWindow is the least time between the ends of two windows, or the least gap of sessions, of a relaxed pipeline.
	relaxedWindow = time.Minute
	// relaxedIdle is the least idle timeout of a relaxed pipeline. Whoever sets a lower one wants results soon.
	relaxedIdle = 10 * time.Second

	// stirFor is how long a pipeline is not relaxed after something has happened.
	stirFor = 10 * time.Second
	// manyRecords is the size of a fetch that stirs a pipeline. The lag of a busy pipeline, by which workers may be
	// scaled, would otherwise grow sevenfold between its commits.
	manyRecords = 10_000

	// unusedFor is after how long a pipeline with long windows closes a connection that it does not use, such as the one
	// on which it has written the last window. kgo's default is 30 s, and it may take twice that time to notice. The
	// connections for heartbeats and for commits are used more often, so they stay open.
	unusedFor = 9 * time.Second
)

// canWait reports whether half a second makes no difference to the results of a spec.
func canWait(s *spec.Pipeline) bool {
	longWindows := s.Window.Spans == nil && max(s.Window.Advance, s.Window.Session) >= relaxedWindow
	waitsForIdle := s.Idle == 0 || s.Idle >= relaxedIdle // 0 stands for idle: off.
	return longWindows && waitsForIdle && !s.Updates.Enabled()
}

// mayRelax reports whether the pipeline may be relaxed. The stages of a chain may not, because their delays would add
// up, and because a second stage learns from the commits of the first how far that has come.
func (p *Pipeline) mayRelax() bool {
	return canWait(&p.Plan.Spec) && !p.endsByItself() && !p.stages.chained.Load()
}

// endsByItself reports whether the pipeline reads only the records that were there at its start.
func (p *Pipeline) endsByItself() bool { return p.UntilEnd || p.Backfill != nil }

// connectionOptions returns the options that each client of the pipeline begins with. With short windows, kgo keeps
// connections for as long as usual, so that results do not have to wait for a new one.
func (p *Pipeline) connectionOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(p.Brokers...)}
	if canWait(&p.Plan.Spec) {
		options = append(options, kgo.ConnIdleTimeout(unusedFor))
	}
	return options
}

// stir ends the relaxation, for the time stirFor from now.
func (p *pacer) stir() { p.relaxedFrom.Store(int64(time.Since(p.began) + stirFor)) }

// relaxed reports whether the pipeline is relaxed now. It is not while it has a backlog.
func (p *pacer) relaxed() bool {
	calm := time.Since(p.began) >= time.Duration(p.relaxedFrom.Load())
	return calm && p.paces() && p.mayRelax()
}
