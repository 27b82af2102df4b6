package supervisor

import (
	"context"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file decides what a pipeline that has stopped means for its process.

// OnStop says what happens when one pipeline of a [Run] stops with an error that an operator has to fix. Whatever the
// choice, Run returns once all pipelines have stopped. The health checks named below are those that package dashboard
// serves from a Monitor.
type OnStop string

// The values of [OnStop], which are those of the flag --on-stop.
const (
	// OnStopLivez keeps the other pipelines running, and makes the liveness check /livez fail, so that an orchestrator
	// restarts the process. An empty OnStop means the same. With Config.UntilEnd, /livez does not fail, nor does it
	// for a pipeline that was stopped for lack of memory.
	OnStopLivez OnStop = "livez"
	// OnStopExit shuts down the other pipelines too, so that Run returns.
	OnStopExit OnStop = "exit"
	// OnStopContinue keeps the other pipelines running, and makes only the readiness check /readyz fail.
	OnStopContinue OnStop = "continue"
)

// stoppages tracks which pipelines of one call of Run have stopped with an error.
type stoppages struct {
	cfg Config
	end context.CancelFunc // ends all pipelines

	mu  sync.Mutex
	why map[string]string // the error message of each stopped pipeline, by the pipeline's name
}

// note records that a pipeline has stopped with err or, if err is nil, that it is running again. It ends all pipelines
// if Config.OnStop asks for that, or if all have stopped.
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
	failsLiveness := s.cfg.OnStop != OnStopContinue && !s.cfg.UntilEnd && !isOutOfMemory(err)
	w.Stopped(err, failsLiveness)
	if s.why[pipeline] != err.Error() {
		s.why[pipeline] = err.Error()
		w.Pauses(finding.New(finding.PipelineStopped, "The pipeline has stopped: %s", words.Stop(err.Error())).With("error", err).
			Do("Fix this cause, and restart the worker before retention removes the unread records."))
		w.Problems.Flush()
	}
	if s.cfg.OnStop == OnStopExit || len(s.why) == len(s.cfg.pipelines) {
		s.end()
	}
}
