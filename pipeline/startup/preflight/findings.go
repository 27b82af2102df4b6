package preflight

import (
	"cmp"
	"errors"
	"log/slog"
	"strings"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file adds findings to the report, and converts errors into findings. A path is a place in the pipeline's spec,
// such as sink.topic.

// coded is an error with the code and the place of its finding.
type coded struct {
	error
	code finding.Code
	path string
}

func (e *coded) Unwrap() error { return e.error }

// quoting is an error whose text shows something from a record. mark tells its findings which part that is.
type quoting struct {
	error
	mark func(finding.Finding) finding.Finding
}

func (e *quoting) Unwrap() error { return e.error }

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

// findingsOf returns the findings of an error: one for each place in the spec that it names, or else
// one at path. That one has no key, since the text of an error may have anything.
func (c *check) findingsOf(err error, path string) (all []finding.Finding) {
	code, own := codeOf(err)
	for _, e := range planner.SpecErrors(err) {
		f := finding.FromError(code, e)
		f.Pipeline = c.plan.Spec.Name
		all = append(all, f)
	}
	if len(all) == 0 {
		f := finding.New(code, "%s", sentence(err.Error())).Advising(advice.In(err))
		all = append(all, f.Keyed().At(c.plan.Spec, cmp.Or(own, path)))
	}
	if q, ok := errors.AsType[*quoting](err); ok {
		for i := range all {
			all[i] = q.mark(all[i])
		}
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

// warn adds a finding that plan prints and that a worker logs.
func (c *check) warn(path string, f finding.Finding) {
	c.report.Log = append(c.report.Log, f)
	c.find(path, f)
}

// find adds a finding that a worker does not log. It is placed at path, unless it already has a place.
func (c *check) find(path string, f finding.Finding) {
	if f.Path == "" {
		f = f.At(c.plan.Spec, path)
	}
	f.Pipeline = c.plan.Spec.Name
	// The formats of plan print only the message, so it has to include the action.
	f.Message = f.Text()
	f.Action = ""
	f.Command = ""
	c.report.Findings = append(c.report.Findings, f)
}

// warnAtEach is like warn for a message that leads up to the errors in a spec. A worker logs them all in one line,
// whereas plan prints each at its own place. action follows the errors, and may be empty.
func (c *check) warnAtEach(lead finding.Finding, err error, action string) {
	completed := func(detail string) finding.Finding {
		f := lead.Keyed(lead.Key, detail)
		f.Message = strings.TrimSpace(lead.Message + ": " + words.Stop(detail) + " " + action)
		return f
	}
	var details []string
	for _, e := range planner.SpecErrors(err) {
		f := completed(e.Msg).Advising(e.Advice()).QuotingError(e)
		f.Pos = e.Pos
		f.Path = e.Path
		c.find("", f)
		details = append(details, e.Msg)
	}
	if len(details) == 0 {
		c.warn("", completed(err.Error()))
		return
	}
	c.report.Log = append(c.report.Log, completed(strings.Join(words.Few(details), "; ")))
}

// set returns the advice to write one setting.
func (c *check) set(path string, value any) advice.Advice {
	return c.plan.Spec.Advise(advice.Set(path, value))
}

// remove returns the advice to remove one setting.
func (c *check) remove(path string) advice.Advice { return c.plan.Spec.Advise(advice.Remove(path)) }

// trial returns a serde whose warnings become findings, by default at path. They are not logged, since the worker's
// own serde reports them.
func (c *check) trial(path string) *records.Serde {
	serde := c.schemas.Trial(slog.New(slog.DiscardHandler))
	serde.Problems = trialProblems{c, path}
	return serde
}

// trialProblems adds the warnings and errors of a trial serde to the report.
type trialProblems struct {
	check *check
	path  string
}

func (p trialProblems) Observe(found ...finding.Finding) { p.Mention(found...) }

func (p trialProblems) Mention(found ...finding.Finding) {
	for _, f := range found {
		// Changed types are left to findChangedTypes, which knows whether the producer has changed them back.
		if f.Severity >= finding.Warning && f.Code != finding.FieldTypeChanged {
			p.check.find(p.path, f)
		}
	}
}
