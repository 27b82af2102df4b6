package preflight

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/internal/advice"
	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file turns what checks find into findings, and into the lines that a worker logs. A path is
// a place in the pipeline's spec, such as sink.topic.

// coded is an error with the code and the place of its finding.
type coded struct {
	error
	code finding.Code
	path string
}

func (e *coded) Unwrap() error { return e.error }

// stopf returns a Stop that has a code.
func stopf(code finding.Code, path, format string, args ...any) error {
	return &coded{stream.Stopf(format, args...), code, path}
}

// withCode gives a code to an error that somebody has to fix. Errors of services keep theirs.
func withCode(code finding.Code, path string, err error) error {
	if !cluster.IsUserError(err) && retry.Of(err) != retry.Invalid {
		return err
	}
	return &coded{err, code, path}
}

// codeOf returns the code of an error, and its place if it has one.
func codeOf(err error) (code finding.Code, path string) {
	if e, ok := errors.AsType[*coded](err); ok {
		return e.code, e.path
	}
	switch {
	case errors.As(err, new(*wrongRegistry)):
		return finding.WrongRegistry, ""
	case errors.As(err, new(*registry.SchemaError)):
		return finding.SchemaUnusable, ""
	case retry.Denied.Has(err):
		return finding.PermissionDenied, ""
	}
	return finding.Unavailable, ""
}

// specErrors returns the errors in err that have a place in a spec.
func specErrors(err error) spec.Errors {
	switch e := err.(type) { //nolint:errorlint // it walks the tree itself, to find all of them
	case spec.Errors:
		return e
	case spec.Error:
		return spec.Errors{e}
	case interface{ Cause() error }: // stream.StopAt
		return specErrors(e.Cause())
	case interface{ Unwrap() error }:
		return specErrors(e.Unwrap())
	case interface{ Unwrap() []error }:
		var all spec.Errors
		for _, inner := range e.Unwrap() {
			all = append(all, specErrors(inner)...)
		}
		return all
	}
	return nil
}

// findingsOf returns the findings of an error: one for each place in the spec that it names, or else
// one at path. That one has no key, since the text of an error may have anything.
func (c *check) findingsOf(err error, path string) (all []finding.Finding) {
	code, own := codeOf(err)
	for _, e := range specErrors(err) {
		f := finding.FromError(code, e)
		f.Pipeline = c.plan.Spec.Name
		all = append(all, f)
	}
	if len(all) == 0 {
		all = append(all, finding.New(code, "%v", err).Keyed().At(c.plan.Spec, cmp.Or(own, path)))
	}
	return all
}

// refuse notes an error that refuses the whole pipeline, so that the checks go on. It returns the
// errors of services, after which they cannot.
func (c *check) refuse(code finding.Code, path string, err error) error {
	if !cluster.IsUserError(err) {
		return err
	}
	c.report.Findings = append(c.report.Findings, c.findingsOf(&coded{err, code, path}, "")...)
	if c.report.Refusal == nil {
		c.report.Refusal = err
	}
	return nil
}

// warn adds a finding and its line of the log. The code decides about the level.
func (c *check) warn(code finding.Code, path, message string, attrs ...any) {
	level := slog.LevelWarn
	if code.Severity() == finding.Note {
		level = slog.LevelInfo
	}
	c.log(level, message, attrs...)
	c.report.Log[len(c.report.Log)-1].Finding = new(finding.FromLog(code, message, attrs...))
	c.find(code, path, message, attrs...)
}

// advise is warn for a message that ends with advice.
func (c *check) advise(code finding.Code, path, lead string, a advice.Advice, attrs ...any) {
	c.warn(code, path, lead+" "+a.String(), attrs...)
	c.adviseLast(a)
}

// adviseLast gives the last finding the advice that its message names.
func (c *check) adviseLast(a advice.Advice) {
	last := &c.report.Findings[len(c.report.Findings)-1]
	*last = last.Advising(a)
}

// set returns the advice to write one setting.
func (c *check) set(path string, value any) advice.Advice {
	return c.plan.Spec.Advise(advice.Set(path, value))
}

// remove returns the advice to remove one setting.
func (c *check) remove(path string) advice.Advice { return c.plan.Spec.Advise(advice.Remove(path)) }

func (c *check) log(level slog.Level, message string, attrs ...any) {
	c.report.Log = append(c.report.Log, Line{nil, level, message, attrs})
}

// find adds a finding without a line of the log. If attrs has errors with places in the spec, it
// adds one for each.
func (c *check) find(code finding.Code, path, message string, attrs ...any) {
	var places spec.Errors
	var plain []any
	for pair := range slices.Chunk(attrs, 2) {
		if err, _ := pair[1].(error); len(specErrors(err)) > 0 {
			places = specErrors(err)
		} else {
			plain = append(plain, pair...)
		}
	}
	f := finding.FromLog(code, message, plain...).At(c.plan.Spec, path)
	if len(places) == 0 {
		c.report.Findings = append(c.report.Findings, f)
	}
	for _, e := range places {
		at := f.Keyed(f.Key, e.Msg)
		at.Pos, at.Path, at.Message = e.Pos, e.Path, f.Message+": "+e.Msg
		c.report.Findings = append(c.report.Findings, at.Advising(e.Advice()))
	}
}

// trial returns a serde whose warnings become findings with a code, unless they have their own. They get no line
// of the log, since the worker's own serde logs them, once.
func (c *check) trial(code finding.Code, path string) *records.Serde {
	return c.schemas.Trial(slog.New(&collector{slog.DiscardHandler, c, code, path}))
}

// collector is a log handler that adds findings.
type collector struct {
	slog.Handler
	check *check
	code  finding.Code
	path  string
}

func (*collector) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (h *collector) Handle(_ context.Context, r slog.Record) error {
	var attrs []any
	code, path := h.code, h.path
	for a := range r.Attrs {
		if own, ok := a.Value.Any().(finding.Code); ok {
			code = own
		} else if a.Key == "source" {
			path = a.Value.String()
		} else {
			attrs = append(attrs, a.Key, a.Value.Any())
		}
	}
	h.check.find(code, path, r.Message, attrs...)
	return nil
}
