package cluster

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// Pause waits for d. It returns an error if ctx ends before.
func Pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Each calls do for each piece of work, as many at a time as a registry is asked. If do panics,
// so does Each.
func Each[T any](work []T, do func(T)) {
	var wg guard.Group
	slots := make(chan struct{}, registry.AtOnce)
	for _, w := range work {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			do(w)
		})
	}
	wg.Wait()
}
