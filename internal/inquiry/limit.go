package inquiry

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
)

// This file ends work that makes no progress. A fixed deadline would also end the check of a thousand topics whose
// registry is merely far away.

type (
	progressKey struct{} // its value is the function that Progress calls
	awaitedKey  struct{}
)

// onProgress returns a context whose progress calls note, and is progress in ctx too.
func onProgress(ctx context.Context, note func()) context.Context {
	return context.WithValue(ctx, progressKey{}, func() {
		note()
		Progress(ctx)
	})
}

// withLimit returns a context that is cancelled, with the error that cause then returns, once it has gone without progress
// for as long as limit.
func withLimit(ctx context.Context, limit time.Duration, cause func() error) (context.Context, context.CancelFunc) {
	limited, cancel := context.WithCancelCause(ctx)
	timer := time.AfterFunc(limit, func() { cancel(cause()) })
	return onProgress(limited, func() { timer.Reset(limit) }), func() {
		timer.Stop()
		cancel(nil)
	}
}

// WithTimeout is context.WithTimeout for the requests about one subject, except that progress starts the timeout anew.
// Only Err tells its expiry from a cancellation.
func WithTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	return withLimit(ctx, limit, func() error { return context.DeadlineExceeded })
}

// Err is ctx.Err, except that it returns context.DeadlineExceeded if the limit of WithTimeout has expired.
func Err(ctx context.Context) error {
	if errors.Is(context.Cause(ctx), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// Limit calls work in an inquiry, and cancels it if it goes without progress for as long as limit. The error then names
// the service that it was waiting for.
func Limit[T any](ctx context.Context, limit time.Duration, work func(context.Context) (T, error)) (value T, err error) {
	var awaited atomic.Pointer[string] // the service that was last asked since the last progress; nil stands for the brokers
	limited, cancel := withLimit(Join(ctx), limit, func() error {
		service := "the Kafka brokers"
		if name := awaited.Load(); name != nil {
			service = *name
		}
		return fmt.Errorf("there was no answer from %s for %s", service, words.Duration(limit))
	})
	defer cancel()
	limited = onProgress(limited, func() { awaited.Store(nil) })
	result, err := work(context.WithValue(limited, awaitedKey{}, &awaited))
	if limited.Err() != nil && ctx.Err() == nil {
		return value, context.Cause(limited)
	}
	return result, err
}

// Awaits notes that the work is about to ask a service other than the brokers, such as "the sink registry".
func Awaits(ctx context.Context, service string) {
	if awaited, ok := ctx.Value(awaitedKey{}).(*atomic.Pointer[string]); ok {
		awaited.Store(&service)
	}
}

// Progress notes that a service has answered, or that a part of the work is done.
func Progress(ctx context.Context) {
	if note, ok := ctx.Value(progressKey{}).(func()); ok {
		note()
	}
}

// Waiters is a set of contexts whose work waits for the same thing. Several goroutines can use it at once.
type Waiters struct{ contexts sync.Map }

// Add puts ctx into the set. It returns a function that takes it out again, and that may be called more than once.
func (w *Waiters) Add(ctx context.Context) (leave func()) {
	key := &ctx // Several goroutines may add the same context.
	w.contexts.Store(key, ctx)
	return func() { w.contexts.Delete(key) }
}

// Progress notes progress for each context in the set.
func (w *Waiters) Progress() {
	for _, ctx := range w.contexts.Range {
		Progress(ctx.(context.Context))
	}
}
