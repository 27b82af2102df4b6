// Package inquiry lets the steps of one start, reload or command share the answers of schema registries. An inquiry
// travels in the context, so its answers end with that work, and the next start asks again for the latest version of a
// subject. The package also limits how long such work may wait for a service (limit.go).
package inquiry

import (
	"context"
	"sync"
	"sync/atomic"
)

// Answers is what the registries have answered in one inquiry. Several goroutines can use it at once.
type Answers struct{ byQuestion sync.Map }

type answer struct {
	turn  chan struct{} // held by the goroutine that asks, or reads value
	value any           // nil until the question is answered
	// askers has the goroutine that asks and those that wait for it. It is a pointer so that the context of a request,
	// which a connection may keep, does not keep value too.
	askers *Waiters
}

type (
	answersKey  struct{}
	recheckKey  struct{}
	passingKey  struct{}
	existingKey struct{}
)

// With returns a context whose requests share answers.
func With(ctx context.Context, answers *Answers) context.Context {
	held := &atomic.Pointer[Answers]{}
	held.Store(answers)
	return context.WithValue(ctx, answersKey{}, held)
}

// End takes the answers away from a context of With. Clients of HTTP and Kafka can keep the context of a request for as
// long as its connection, and would keep all parsed schemas of the inquiry with it.
func End(ctx context.Context) { ctx.Value(answersKey{}).(*atomic.Pointer[Answers]).Store(nil) }

// Of returns the answers of the inquiry that ctx belongs to, or nil.
func Of(ctx context.Context) *Answers {
	if held, ok := ctx.Value(answersKey{}).(*atomic.Pointer[Answers]); ok {
		return held.Load()
	}
	return nil
}

// Join returns ctx if it belongs to an inquiry, and otherwise begins one.
func Join(ctx context.Context) context.Context {
	if Of(ctx) != nil {
		return ctx
	}
	return With(ctx, &Answers{})
}

// Once returns the answer to a question, and calls ask unless the inquiry has it. An error is not kept. Outside an
// inquiry, Once always calls ask.
//
// Progress in the context that ask gets also renews the limits of those who wait for the same answer. They therefore wait
// for as long as the one who asks makes progress, and their limits run side by side if it makes none.
func Once[T any](ctx context.Context, question any, ask func(context.Context) (T, error)) (value T, err error) {
	answers := Of(ctx)
	if answers == nil {
		return ask(ctx)
	}
	entry, _ := answers.byQuestion.LoadOrStore(question, &answer{turn: make(chan struct{}, 1), askers: &Waiters{}})
	a := entry.(*answer)
	leave := a.askers.Add(ctx)
	defer leave()
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return ask(ctx) // It fails at once, with an error that names the service.
	}
	if a.value != nil {
		return a.value.(T), nil
	}
	value, err = ask(context.WithValue(ctx, progressKey{}, a.askers.Progress)) // ctx is among the askers.
	if err == nil {
		a.value = value
	}
	return value, err
}

// Known returns the answer that the inquiry has to a question, or the zero value.
func Known[T any](ctx context.Context, question any) T {
	value, _ := Once(ctx, question, func(context.Context) (none T, _ error) { return none, context.Canceled })
	return value
}

// Forget drops an answer that may no longer be true.
func Forget(ctx context.Context, question any) {
	if answers := Of(ctx); answers != nil {
		answers.byQuestion.Delete(question)
	}
}

// Recheck returns a context for finding out whether a registry still says what it said before. Schemas are then neither
// taken from the client's cache of ids nor added to it by their id, and a failed request is not repeated and is no outage.
func Recheck(ctx context.Context) context.Context { return context.WithValue(ctx, recheckKey{}, true) }

// IsRecheck reports whether ctx comes from Recheck.
func IsRecheck(ctx context.Context) bool { return ctx.Value(recheckKey{}) != nil }

// InPassing returns a context for asking for a latest schema that no record may ever need, such as that of a sink. Only
// the inquiry keeps it, and not the client's cache of ids, in which those of wide results would take most of the memory.
func InPassing(ctx context.Context) context.Context {
	return context.WithValue(ctx, passingKey{}, true)
}

// IsInPassing reports whether ctx comes from InPassing.
func IsInPassing(ctx context.Context) bool { return ctx.Value(passingKey{}) != nil }

// OfExistingSink returns a context for asking about the subject of a sink whose topic was there before the start.
func OfExistingSink(ctx context.Context) context.Context {
	return context.WithValue(ctx, existingKey{}, true)
}

// IsOfExistingSink reports whether ctx comes from OfExistingSink.
func IsOfExistingSink(ctx context.Context) bool { return ctx.Value(existingKey{}) != nil }
