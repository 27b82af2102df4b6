// Package eval implements `aggrun eval`, which runs pipelines over the lines of a file or a pipe.
//
//	lines or CSV rows (input.go, table.go) -> batches of records -> localrun.Rig -> results
//
// The lines are treated as one partition that a worker reads as a backlog. Batches are cut by size alone and the clock
// stands still, so the results for a file do not depend on timing. Only one batch and the open windows are held in
// memory, so the input can be of any length. Lines that are in no result are reported with the reason (account.go).
package eval

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// run is one evaluation.
type run struct {
	Options
	ctx      context.Context
	rig      *localrun.Rig
	writer   *producer.Topic
	decode   func(context.Context, *kgo.Record) (results.Record, error)
	now      int64
	accounts map[*localrun.Stage]*account

	explained []finding.Code // those whose warning has pointed to aggrun help

	pipeline spec.Pipeline // the first that reads the input
	source   spec.Source   // of that pipeline; its format decides how the lines are read

	table      *csvrecords.Reader // nil: the input is none
	arrays     []string           // the columns of the table that the specs list as arrays
	text       *textfile.Text
	lineValues *jsonlines.Reader

	records []kgo.Record  // memory for a batch
	batch   []*kgo.Record // the records that are not applied yet
	lines   []int         // of each
	isUnfit []bool        // of each: it is a tombstone in place of a line that cannot be written as a record
	values  []byte
	read    int64 // records, with those of batch and the unfit lines
	flushed int64 // what read was when the input last paused
	unfit   lines // that cannot be written as a record
	started bool

	firstLines [][]byte // those of the sample, all of which are in the first batch
}

// Run evaluates plans. Lines that are in no result are no error, unless the spec says on_error: fail,
// or all are bad.
func Run(ctx context.Context, plans []*planner.Plan, o Options) error {
	r := &run{Options: o, ctx: ctx, now: time.Now().UnixNano(), accounts: map[*localrun.Stage]*account{}, records: make([]kgo.Record, localrun.BatchRecords)}
	r.values = []byte{} // a value may be empty, and nil would make it a tombstone
	if err := r.prepare(plans); err != nil {
		return err
	}
	err := r.readAll()
	if err == nil {
		err = r.rig.Finish()
	}
	if err = cmp.Or(err, r.Flush(), r.release()); err != nil {
		return err
	}
	r.noteTable()
	return r.conclude()
}

func (r *run) readAll() error {
	for {
		record, err := r.next()
		switch {
		case errors.As(err, new(pauseError)):
			return r.inputError(record.Line, err)
		case errors.Is(err, io.EOF):
			return r.apply(localrun.Behind)
		case err != nil:
			return cmp.Or(r.apply(localrun.Behind), r.inputError(record.Line, err))
		}
		if err := r.add(record); err != nil {
			return err
		}
	}
}

// maxBatch bounds the values of a batch, in bytes.
const maxBatch = 16 << 20

// sample is how many of the first records are compared with the spec.
const sample = 200

// noTimestamp is the timestamp of a record that has none.
var noTimestamp = time.UnixMilli(-1)

// add makes a record of a line.
func (r *run) add(in csvrecords.Record) error {
	value, line := in.Value, in.Line
	record, from := &r.records[len(r.batch)], len(r.values)
	record.Topic, record.Timestamp, record.Offset, record.Key, record.Value = r.Topic, noTimestamp, r.read, in.Key, nil
	if !r.Timestamp.IsZero() {
		record.Timestamp = r.Timestamp.Truncate(time.Millisecond)
	}
	if !r.started && len(r.firstLines) < sample {
		r.firstLines = append(r.firstLines, bytes.Clone(value))
	}
	whyUnfit := in.Bad
	if whyUnfit == "" {
		if values, err := appendValue(r.values, value, r.writer, r.source); err != nil {
			whyUnfit = err.Error()
		} else if values != nil {
			r.values = values
			record.Value = values[from:len(values):len(values)]
		}
	}
	if whyUnfit != "" && !r.allDismiss(record.Offset) {
		if err := r.bad(r.rig.Stages[0], &r.unfit, line, whyUnfit); err != nil {
			return err
		}
	}
	r.batch = append(r.batch, record)
	r.lines = append(r.lines, line)
	r.isUnfit = append(r.isUnfit, whyUnfit != "")
	r.read++
	if len(r.batch) == len(r.records) || len(r.values) > maxBatch {
		return r.apply(localrun.Behind)
	}
	return nil
}

// apply gives the batch to the pipelines.
func (r *run) apply(pace localrun.Pace) error {
	if r.ctx.Err() != nil {
		return errInterrupted
	}
	if !r.started && len(r.batch) > 0 {
		if err := r.start(); err != nil {
			return err
		}
	}
	err := r.rig.Feed(r.now, r.batch, pace)
	r.batch, r.lines, r.values = r.batch[:0], r.lines[:0], r.values[:0]
	r.isUnfit = r.isUnfit[:0]
	return cmp.Or(err, r.Flush())
}

// release lets the output print the results that it holds back.
func (r *run) release() error {
	if r.Release == nil {
		return nil
	}
	return r.Release()
}

var errInterrupted = errors.New("interrupted, so the windows that were still open were not printed")

// pause writes what is closed, since the input keeps us waiting. If it is slow, it is live: a window
// closes as soon as a later line has come.
func (r *run) pause() error {
	pace := localrun.Flushing
	switch n := r.read - r.flushed; {
	case n == 0:
		return nil
	case n < localrun.BatchRecords:
		pace = localrun.Live
	}
	r.now, r.flushed = max(r.now, time.Now().UnixNano()), r.read
	return cmp.Or(r.apply(pace), r.release())
}

func (r *run) onResult(s *localrun.Stage, result *stream.Result, record *kgo.Record) error {
	if r.Only != "" && s.Plan.Spec.Name != r.Only {
		return nil
	}
	decoded, err := r.decode(r.ctx, record)
	if err != nil {
		return err
	}
	hasValue := r.accounts[s].hasValue
	for i, name := range decoded.Names {
		if decoded.Values[i] != nil {
			hasValue[name] = true
		}
	}
	return r.Result(&decoded)
}

func (r *run) at(line int, format string, args ...any) spec.Error {
	return spec.Error{Pos: spec.Position{File: fmt.Sprintf("%s:%d", r.Name, line)}, Msg: fmt.Sprintf(format, args...)}
}

func (r *run) errorAt(line int, format string, args ...any) error {
	return spec.Errors{r.at(line, format, args...)}
}
