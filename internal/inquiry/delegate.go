package inquiry

import (
	"context"
	"fmt"
)

// This file lets a goroutine that serves many topics decide how long it waits for the writer schema of one.

// Lookup identifies the question for a writer schema. Equal lookups have the same answer.
type Lookup struct {
	Registry, Subject string
	ID                fmt.Stringer
}

// Ask makes a lookup, however long that takes.
type Ask func(context.Context) (answer any, err error)

// Delegate makes a lookup by calling ask, with a context that has no delegate. It may return an error instead of
// waiting for the answer.
type Delegate func(Lookup, Ask) (answer any, err error)

type delegateKey struct{}

// WithDelegate returns a context in which d makes the lookups of the writer schemas that are not cached.
func WithDelegate(ctx context.Context, d Delegate) context.Context {
	return context.WithValue(ctx, delegateKey{}, d)
}

// DelegateOf returns the delegate of ctx, or nil.
func DelegateOf(ctx context.Context) Delegate {
	d, _ := ctx.Value(delegateKey{}).(Delegate)
	return d
}
