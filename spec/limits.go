package spec

// This file bounds the cost of an evaluation. CUE's evaluator has no bound of its
// own and cannot be stopped: a few hundred bytes can keep it busy for ever, or fill
// a machine's memory in a minute. An evaluation that exceeds a bound continues
// until the process ends, so the caller should end the process at once.

import (
	"fmt"
	"runtime/metrics"
	"time"
)

// limits says how much time and memory the evaluation of a spec may take.
type limits struct {
	time   time.Duration
	memory uint64 // bytes
}

// watchEvery is the interval at which memory is measured. Meanwhile the evaluator
// allocates some MB. A measurement takes microseconds.
const watchEvery = 5 * time.Millisecond

// manyValues is the advice for a user whose spec exceeds the limits.
const manyValues = "Look for a comprehension, a list.Range or nested lists that produce a very large number of " +
	"values. If there are none, split the specs across several processes"

// bounded runs f within the limits. It converts panics to errors, because CUE's
// evaluator works on what users wrote.
func (l limits) bounded(files string, f func() (*Spec, Errors)) (*Spec, error) {
	type answer struct {
		spec *Spec
		errs Errors
	}
	done := make(chan answer, 1)
	least := memory()
	go func() {
		var a answer
		defer func() {
			if p := recover(); p != nil {
				a = answer{errs: Errors{{Msg: fmt.Sprintf("cannot evaluate %s: %v", files, p)}}}
			}
			done <- a
		}()
		a.spec, a.errs = f()
	}()
	timer, watch := time.NewTimer(l.time), time.NewTicker(watchEvery)
	defer timer.Stop()
	defer watch.Stop()
	for {
		select {
		case a := <-done:
			return a.spec, a.errs.Err()
		case <-timer.C:
			return nil, Errors{{Msg: fmt.Sprintf("evaluating %s took longer than %v. %s", files, l.time, manyValues)}}
		case <-watch.C:
			now := memory()
			if least = min(least, now); now-least > l.memory {
				return nil, Errors{{Msg: fmt.Sprintf("evaluating %s took more than %d MiB of memory. %s",
					files, l.memory>>20, manyValues)}}
			}
		}
	}
}

// memory returns the size of all objects of the process in bytes. This includes
// garbage that has not been collected yet.
func memory() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
