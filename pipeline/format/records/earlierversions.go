package records

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/format"
)

// This file fetches the earlier versions of a writer schema, for changedschemas.go. A decoder waits for the answer
// although no result depends on it, so the time that this takes is limited.

const (
	lookupTimeout = 3 * time.Second
	lookupRetry   = time.Minute
	// After the first lookupBurst, lookups take at most one part in lookupShare of the time, however many topics there are.
	lookupBurst = time.Second
	lookupShare = 20
)

// lookupBudget limits the time that the decoders of a serde spend on lookups.
type lookupBudget struct {
	mu     sync.Mutex
	repaid time.Time // when the whole budget is available again
}

func (b *lookupBudget) allows(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.repaid.Before(now.Add(lookupBurst * lookupShare))
}

func (b *lookupBudget) spendSince(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.repaid.Before(began) {
		b.repaid = began
	}
	b.repaid = b.repaid.Add(time.Since(began) * lookupShare)
}

// compareWithVersions compares the schema with its earlier versions in the registry. If it cannot do so now, a later
// record with the schema tries again.
func (w *schemaWatch) compareWithVersions(ctx context.Context, now time.Time) {
	s := w.serde
	if w.hasVersions || !s.lookups.allows(now) || !w.lookup.passes(now, lookupRetry) {
		return
	}
	defer s.lookups.spendSince(time.Now())
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	versions, err := s.source[w.topic.source].Earlier(ctx, w.topic.name+"-value", w.id, w.schema)
	w.hasVersions = err == nil
	// A Protobuf message is chosen by its short name, because its index can differ between versions.
	name := w.schema.Root().Name
	ownMessage := format.AppendMessageName(nil, []byte(name[strings.LastIndexByte(name, '.')+1:]))
	for _, version := range versions {
		message, _, err := version.Message(ownMessage)
		if err != nil {
			continue
		}
		if inner, err := message.Within(s.plan.Spec.Sources[w.topic.source].Within); err == nil {
			w.changes.Compare(inner.Called(s.plan.Names(w.topic.source)), true)
		}
	}
}
