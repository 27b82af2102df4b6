package member

import (
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file prepares the dead-letter topic, which gets copies of the source records that are bad or late. It is not
// created until a commit has the first dead letter.

// prepareDeadLetterTopic creates the dead-letter topic if the spec allows that, and learns its size limit. The worker's
// goroutine calls it before each transaction with dead letters.
//
// If the topic cannot be created until somebody acts, the pipeline waits, as it does if the topic cannot be written to.
// In that case the function returns false and no error after a pause, and the commit is tried again later.
func (m *Membership) prepareDeadLetterTopic() (ready bool, err error) {
	if m.deadLetterReady {
		return true, nil
	}
	name := m.Plan.DeadLetter()
	if m.Plan.Spec.Sink.Create {
		err = m.Owner.CreateDeadLetter(m.ctx)
	}
	if cluster.IsStop(err) { // A Stop is an error that trying again does not cure by itself.
		const action = "Create the topic yourself, or set dead_letter_topic to an existing topic."
		m.Problems.Observe(finding.Problem(finding.DeadLettersBlocked,
			"Cannot create the dead-letter topic %s: %s The pipeline is paused, and will retry.",
			name, words.Stop(err.Error())).
			On(name).Do(action).With("error", err, "do", action))
		m.backoff.Sleep(m.ctx)
		return false, nil
	}
	if err != nil {
		return false, err
	}

	// If the settings cannot be read, we go on with the default limit, because the attempt to write says more about what
	// is wrong. The next commit asks for them again, unless we lack the permission to read them.
	settings := m.Cluster.Settings(m.ctx, []string{name})[name]
	m.Learn(name, settings)
	m.Serde.LetterLimit = int(m.batchLimits.of(name)) // Dead letters with more bytes than this are truncated.
	m.deadLetterReady = settings.Err == nil || retry.Denied.Has(settings.Err)
	return true, nil
}
