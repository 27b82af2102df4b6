package member

import (
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
)

// readyDeadLetter prepares the topic of dead letters when the first one is to be written: it creates
// it, and learns its size limit. If the topic cannot be created, the pipeline waits, as it does if the
// topic cannot be written to. ready is false then.
func (s *Session) readyDeadLetter() (ready bool, err error) {
	if s.lettersReady {
		return true, nil
	}
	name := s.Plan.DeadLetter()
	if s.Plan.Spec.Sink.Create {
		err = s.Owner.CreateDeadLetter(s.ctx)
	}
	if cluster.IsStop(err) {
		s.Log.Warn("the topic of dead letters cannot be created; the pipeline waits", "topic", name, "error", err, "do", "create it, or set dead_letter_topic")
		s.retry.Sleep(s.ctx)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	settings := s.Cluster.Settings(s.ctx, []string{name})[name] // after an error, the attempt to write says more
	s.Learn(name, settings)
	s.Serde.LetterLimit = int(s.sizes.of(name))
	s.lettersReady = settings.Err == nil || retry.Denied.Has(settings.Err)
	return true, nil
}
