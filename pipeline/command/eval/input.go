package eval

import (
	"context"
	"io"
	"time"
)

// This file reads input that may keep its reader waiting.

// patience is how long the reader waits in all before the input counts as pausing.
const patience = time.Second

// pipe reads in another goroutine, so that the caller's can do something while it waits.
type pipe struct {
	ctx    context.Context
	from   io.Reader
	pause  func() error
	waited time.Duration
	buffer []byte // a read that is given up may still write to it
}

// interruptible stops reading once its context ends, even if its reader is looking ahead or skipping lines.
type interruptible struct {
	ctx  context.Context
	from io.Reader
}

func (i interruptible) Read(into []byte) (int, error) {
	if i.ctx.Err() != nil {
		return 0, pauseError{errInterrupted}
	}
	return i.from.Read(into)
}

// pauseError is an interruption or an error of pause, and not of the input.
type pauseError struct{ error }

func (p *pipe) Read(into []byte) (int, error) {
	type answer struct {
		n   int
		err error
	}
	if len(p.buffer) < len(into) {
		p.buffer = make([]byte, len(into))
	}
	done, buffer := make(chan answer, 1), p.buffer[:len(into)]
	go func() {
		n, err := p.from.Read(buffer)
		done <- answer{n, err}
	}()
	for {
		began := time.Now()
		select {
		case a := <-done:
			p.waited += time.Since(began)
			return copy(into, buffer[:a.n]), a.err
		case <-p.ctx.Done():
			return 0, p.fail(errInterrupted)
		case <-time.After(max(patience-p.waited, time.Millisecond)):
			p.waited = 0
			if err := p.pause(); err != nil {
				return 0, p.fail(err)
			}
		}
	}
}

// fail makes all further reads return the error, since a reader may look ahead and ignore one.
func (p *pipe) fail(err error) error {
	p.from = failing{pauseError{err}}
	p.buffer = nil
	return pauseError{err}
}

type failing struct{ err error }

func (f failing) Read([]byte) (int, error) { return 0, f.err }
