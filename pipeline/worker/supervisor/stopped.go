package supervisor

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file decides what a pipeline that has stopped means for its process.

// stoppages tracks which pipelines of one call of Run have stopped with an error.
type stoppages struct {
	cfg Config
	end context.CancelFunc // ends all pipelines

	mu  sync.Mutex
	why map[string]string // the error message of each stopped pipeline, by the pipeline's name
}

// note records that a pipeline has stopped with err or, if err is nil, that it is running again. It ends all pipelines
// if Config.ExitsOnStop asks for that, or if all have stopped.
func (s *stoppages) note(pipeline string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.cfg.Monitor.Of(pipeline)
	if err == nil {
		w.Problems.Clear(finding.PipelineStopped)
		delete(s.why, pipeline)
		return
	}
	// After a restart, the same records would fill the memory again, and each restart would interrupt the other pipelines.
	failsLiveness := !s.cfg.StaysLive && !s.cfg.UntilEnd && !isOutOfMemory(err)
	w.Stopped(err, failsLiveness)
	if s.why[pipeline] != err.Error() {
		s.why[pipeline] = err.Error()
		w.Pauses(finding.New(finding.PipelineStopped, "The pipeline has stopped: %s", words.Stop(err.Error())).With("error", err).
			Do("Fix this cause, and restart the worker before retention removes the unread records."))
		w.Problems.Flush()
	}
	if s.cfg.ExitsOnStop || len(s.why) == len(s.cfg.pipelines) {
		s.end()
	}
}
