package preflight

import (
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file excludes topics that cannot be used, so that they do not hold up the others. Each
// look for new topics checks them again.

// errSibling is why a topic is excluded that could be used by itself.
var errSibling = errors.New("the topic is waiting for another source topic that shares its sink and cannot be read")

// mostNamed limits how many topics an error names.
const mostNamed = 5

// Err returns why topics are excluded, or nil if none is.
func (all Topics) Err() error {
	var errs []error
	var unknown wrongRegistry
	for _, a := range all.Excluded() {
		if wrong, ok := errors.AsType[*wrongRegistry](a.Err); ok {
			unknown.registry, unknown.advice, unknown.topics = wrong.registry, wrong.advice, append(unknown.topics, wrong.topics...)
		} else if !errors.Is(a.Err, errSibling) {
			errs = append(errs, about(a.Name, a.Err))
		}
	}
	if len(errs) > mostNamed {
		more := retry.Because(errors.Join(errs[mostNamed:]...), errors.New("and "+words.Count(len(errs)-mostNamed, "more topic")))
		errs = append(errs[:mostNamed], more)
	}
	if len(unknown.topics) > 0 {
		errs = append(errs, &unknown)
	}
	return errors.Join(errs...)
}

// Transient returns the topics that are excluded because of a service's error.
func (all Topics) Transient() Topics { return all.Excluded().where((*Topic).isTransient) }

func (a *Topic) isTransient() bool {
	return !cluster.IsUserError(a.Err) && !errors.Is(a.Err, errSibling) && !errors.As(a.Err, new(*wrongRegistry))
}

// Unused returns the sorted names of the topics that exist and match the sources, but that the pipeline does not read for a
// reason that will not pass by itself. A second stage must not wait for these.
func (r *Report) Unused() []string {
	unsuitable := r.Topics.Excluded().where(func(a *Topic) bool { return len(a.Partitions) > 0 && !a.isTransient() })
	names := slices.Concat(unsuitable.Names(), r.Skipped, r.skippedBefore)
	slices.Sort(names)
	return names
}

// located is an error that names its topic or shard itself.
type located struct{ error }

func (e *located) Unwrap() error { return e.error }

// holdSiblings excludes all topics of a sink if its windows need one that cannot be used. Otherwise
// they would be written without that topic's records.
func (c *check) holdSiblings(shared Topics) {
	if slices.ContainsFunc(shared.Excluded(), c.isNeeded) {
		shared.Hold()
	}
}

// isNeeded reports whether windows need an excluded topic. They do not need one that only a glob
// matches, that was never read, and that is unsuitable in itself. Nor do they need one that was deleted.
func (c *check) isNeeded(a *Topic) bool {
	return !a.deleted && (a.isTransient() || a.spoilsSink || c.report.Expects(c.plan, a))
}

// Expects reports whether the spec names a topic, or the group has read it before.
func (r *Report) Expects(plan *planner.Plan, a *Topic) bool {
	return r.Commits.Has(stream.Partition{Topic: a.Name}) || slices.Contains(plan.Exact(), a.Name)
}

// Hold excludes the usable topics of a sink, because another one is excluded.
func (all Topics) Hold() {
	for _, a := range all.Usable() {
		a.Err = errSibling
	}
}

// about adds the topic to an error.
func about(topic string, err error) error {
	if errors.As(err, new(*located)) {
		return err
	}
	return fmt.Errorf("topic %s: %w", topic, err)
}

// refuse notes what is wrong with a topic. If somebody has to fix it, the topic is excluded only when
// the check settles.
func (a *Topic) refuse(err error) {
	if cluster.IsUserError(err) {
		a.unsuitable = append(a.unsuitable, err)
	} else {
		a.Err = err
	}
}

// settle excludes the unsuitable topics. If that would leave none, the start is refused in any case.
// Then they stay for the next checks, so that one report has everything that is wrong with them.
func (c *check) settle() {
	if c.Running != nil || slices.ContainsFunc(c.report.Topics.Usable(), func(a *Topic) bool { return len(a.unsuitable) == 0 }) {
		c.excludeUnsuitable()
	} else if c.logged < 0 {
		c.logged = len(c.report.Log)
	}
}

func (c *check) excludeUnsuitable() {
	for _, a := range c.report.Topics {
		if len(a.unsuitable) == 0 {
			continue
		}
		if a.Err != nil && !slices.Contains(a.unsuitable, a.Err) {
			a.unsuitable = append(a.unsuitable, a.Err)
		}
		a.Err = a.unsuitable[0]
	}
}

// conclude completes the report.
func (c *check) conclude() {
	c.excludeUnsuitable()
	r := &c.report
	if c.logged >= 0 {
		r.Log, r.Refusal = r.Log[:c.logged], nil // the topics say why
	}
	r.StartLog = min(c.starts, len(r.Log))
	usable := r.Topics.Usable()
	for _, a := range r.Topics.Excluded() {
		c.findExcluded(a, len(usable) > 0 && !c.isNeeded(a))
	}
	if r.Refusal == nil {
		c.forOutputs(usable, func(usable Topics) { listEffects(c, usable) })
	}
	r.Findings = finding.Sort(r.Findings)
}

// findExcluded adds the findings of an excluded topic. They are only warnings if the pipeline can do
// without it.
func (c *check) findExcluded(a *Topic, dispensable bool) {
	reasons := a.unsuitable
	if len(reasons) == 0 {
		reasons = []error{a.Err}
	}
	for _, err := range reasons {
		if errors.Is(err, errSibling) {
			continue
		}
		for _, f := range c.findingsOf(about(a.Name, err), c.topicsPath(a.Source)) {
			if dispensable {
				f.Severity = finding.Warning
				f.Message = words.Stop(f.Message) + " The pipeline skips this topic and reads the others."
			}
			c.report.Findings = append(c.report.Findings, f.On(a.Name))
		}
	}
}
