package member

import (
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
)

// prepareDeadLetterTopic prepares the topic of dead letters when the first one is to be written: it creates
// it, and learns its size limit. If the topic cannot be created, the pipeline waits, as it does if the
// topic cannot be written to. ready is false then.
func (m *Membership) prepareDeadLetterTopic() (ready bool, err error) {
	if m.deadLetterReady {
		return true, nil
	}
	name := m.Plan.DeadLetter()
	if m.Plan.Spec.Sink.Create {
		err = m.Owner.CreateDeadLetter(m.ctx)
	}
	if cluster.IsStop(err) {
		m.Log.Warn("the topic of dead letters cannot be created; the pipeline waits", "topic", name, "error", err, "do", "create it, or set dead_letter_topic")
		m.backoff.Sleep(m.ctx)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	settings := m.Cluster.Settings(m.ctx, []string{name})[name] // after an error, the attempt to write says more
	m.Learn(name, settings)
	m.Serde.LetterLimit = int(m.batchLimits.of(name))
	m.deadLetterReady = settings.Err == nil || retry.Denied.Has(settings.Err)
	return true, nil
}
