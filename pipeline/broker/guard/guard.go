// Package guard confines a panic to the pipeline in which it happens.
//
// One process runs many pipelines, and a bug that one spec or one record triggers must not take down the others. So no
// goroutine that works for a pipeline may let a panic escape. A goroutine that can report an error defers Recover,
// which turns the panic into a stream.Stop. A goroutine that another one waits for is started through a Group, which
// raises the panic again in the waiting goroutine.
//
// The work that a panic has interrupted is in an unknown state, so the pipeline's membership of the consumer group ends
// without committing anything more. Because the process keeps running, any code that a panic may pass through has to
// release its locks with defer.
package guard

import (
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// caught is a panic with the stack of the goroutine in which it began.
type caught struct {
	value any
	stack []byte
}

// Error is what the runtime prints if nothing recovers the panic of a Group.
func (c *caught) Error() string { return fmt.Sprintf("%v\n\n%s", c.value, c.stack) }

func catch(value any) *caught {
	if c, ok := value.(*caught); ok {
		return c
	}
	return &caught{value, debug.Stack()}
}

// Recover has to be deferred. After a panic it logs the stack, and sets err to a Stop.
func Recover(log *slog.Logger, err *error) {
	if value := recover(); value != nil {
		c := catch(value)
		log.Error("Recovered from a panic, which is a bug in aggrun. Please report it with this stack trace.", "panic", fmt.Sprint(c.value), "stack", string(c.stack))
		*err = stream.Stopf("panic: %v; this is a bug in aggrun. Please report it with the stack trace from the "+
			"log", c.value)
	}
}

// Do returns the Stop of Recover if work panics.
func Do(log *slog.Logger, work func()) (err error) {
	defer Recover(log, &err)
	work()
	return nil
}

// Group is a sync.WaitGroup whose goroutines panic in the one that waits for them.
type Group struct {
	wg    sync.WaitGroup
	first atomic.Pointer[caught]
}

// Go calls work in a new goroutine.
func (g *Group) Go(work func()) {
	g.wg.Go(func() {
		defer func() {
			if value := recover(); value != nil {
				g.first.CompareAndSwap(nil, catch(value))
			}
		}()
		work()
	})
}

// Wait waits for all goroutines. Then it panics if one of them has.
func (g *Group) Wait() {
	g.wg.Wait()
	if c := g.first.Load(); c != nil {
		panic(c)
	}
}
