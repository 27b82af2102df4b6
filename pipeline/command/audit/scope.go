package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
	"github.com/aggrun/aggrun/spec"
)

// This file decides over which range each window size is audited. A result is right only if its inputs are, so an earlier stage
// is audited over the range that decides its readers, even if --window does not select it. Take an audit of Tuesday:
//
//	the reader has                        the earlier stage has        and is audited
//	days                                  6 hours, advancing by one    from 19:00 on Monday to 05:00 on Wednesday
//	days with a counter                   hours                        on Monday too, which has the samples that it continues from
//	a session until 03:30 on Wednesday    hours                        until 05:00 on Wednesday, if the gap is an hour
//
// The user has not asked for these further windows. They fail the audit like any others, unless they are open, have lost their
// records, or are from before the stage began.

// withEarlierStages returns the pipelines that an audit needs a connection for: the selected ones, and the loaded ones whose
// results they read, directly or through each other. only is as in Options.
func withEarlierStages(selected, loaded []*planner.Plan, only []string) ([]*planner.Plan, error) {
	all := slices.Clone(selected)
	isAdded := map[string]bool{}
	for _, plan := range selected {
		isAdded[plan.Spec.Name] = true
	}
	for i := 0; i < len(all) && len(all) < len(loaded); i++ {
		for _, topic := range all[i].Exact() {
			for _, writer := range stages.ResultWriters(topic, loaded) {
				if name := writer.Spec.Name; !isAdded[name] && (len(only) == 0 || slices.Contains(only, name)) {
					isAdded[name] = true
					all = append(all, writer)
				}
			}
		}
	}
	for _, name := range only {
		if !isAdded[name] {
			return nil, fmt.Errorf("--only names pipeline %s, but --window selects none of its windows", name)
		}
	}
	return all, nil
}

// scope says what is audited of a window size.
type scope struct {
	// times is the range, as far as it has passed.
	times engine.Gap
	// isAsked says that the flags select the size. Otherwise it is audited only for the sake of a later stage.
	isAsked bool
	// reader names the later stage for which times is not the range of the flags, or is "".
	reader string
	// inputs has the event times of the inputs that decide its results. It is zero if the range has no window.
	inputs engine.Gap
}

// findScopes gives each window size that is to be audited its scope. It begins with the last stages.
func (a *audit) findScopes(ctx context.Context) error {
	for _, plan := range a.loaded {
		if slices.Contains(a.pipelines, plan.Spec.Name) && a.Selects(plan.Spec.Window) {
			a.scopes[plan] = &scope{times: a.askedTimes(), isAsked: true}
		}
	}
	for _, plan := range slices.Backward(a.loaded) {
		own := a.scopes[plan]
		if own == nil {
			continue
		}
		own.inputs = timesOfWindows(plan, own.times)
		links := slices.DeleteFunc(slices.Clone(a.chains.linksTo[plan]), func(l link) bool {
			return !slices.Contains(a.pipelines, l.Writer.Spec.Name) || !a.reads(plan, l.Topic)
		})
		if len(links) == 0 || own.inputs == (engine.Gap{}) {
			continue
		}
		deciding, err := a.timesThatDecide(ctx, plan, own)
		if err != nil {
			return a.explain(plan, err)
		}
		for _, l := range links {
			a.widen(l, deciding)
		}
	}
	return nil
}

// askedTimes returns the range of the flags, as far as it has passed.
func (a *audit) askedTimes() engine.Gap {
	end := a.To
	if a.To.IsZero() || a.To.After(a.summary.Began) {
		end = a.summary.Began
	}
	return engine.Gap{From: backfill.Nanos(a.From), To: backfill.Nanos(end)}
}

// timesOfWindows returns the part of a range that the windows within it cover, or zero if there are none.
func timesOfWindows(plan *planner.Plan, times engine.Gap) engine.Gap {
	covered := engine.Gap{From: plan.Ceil(times.From), To: plan.Pane(times.To)}
	if plan.LastEnd(covered.From) > covered.To {
		return engine.Gap{}
	}
	return covered
}

// timesThatDecide returns the event times over which the inputs of a size are audited. For sessions, it widens own.inputs too.
func (a *audit) timesThatDecide(ctx context.Context, plan *planner.Plan, own *scope) (_ engine.Gap, err error) {
	isBounded := !a.From.IsZero() || !a.To.IsZero()
	if plan.Spec.Window.Kind() == spec.KindSessions && isBounded {
		own.inputs, err = a.timesOfSessions(ctx, plan, own.times)
	}
	return withCarriedWindow(plan, own.inputs), err
}

// withCarriedWindow adds the window before a period if the results of a plan continue from it. max_gap can be years, so whatever
// is earlier still is trusted.
func withCarriedWindow(plan *planner.Plan, period engine.Gap) engine.Gap {
	if plan.Carries {
		period.From = plan.StartOf(period.From)
	}
	return period
}

// timesOfSessions widens a range by the sessions that overlap it, and by the gaps in which a record would extend them. It
// computes the sessions, because Kafka does not have those that having leaves out.
func (a *audit) timesOfSessions(ctx context.Context, plan *planner.Plan, times engine.Gap) (engine.Gap, error) {
	var dry *backfill.DryRun
	source, err := a.DrySource(ctx, plan)
	if err == nil {
		dry, err = backfill.Locate(ctx, source, a.dryRequest(times))
	}
	if errors.As(err, new(backfill.NoWindow)) { // The audit of the sessions deals with that.
		return times, nil
	}
	if err != nil {
		return times, err
	}
	cover := func(r *stream.Result) { times = times.With(engine.Gap{From: r.Start - r.After, To: r.Closes()}) }
	err = dry.Compute(ctx, backfill.DryHooks{Results: func(all []backfill.Computed) error {
		for _, c := range all {
			cover(c.Result)
		}
		return nil
	}})
	if err == nil && dry.HasLeftOutResults() {
		err = dry.Repeat(ctx, nil, cover)
	}
	return times, err
}

// widen makes the scope of a link's writer cover the results that can count at some event times.
func (a *audit) widen(l link, times engine.Gap) {
	if mayCountAtEnd(l.Link) {
		times.From--
	}
	if writer := l.Writer; l.Writer.Spec.Window.Kind() != spec.KindSessions { // A session need only overlap a range.
		times = engine.Gap{From: writer.EarliestOpenStart(times.From), To: writer.EndOfLastStartedBefore(times.To) + writer.Reach}
	}
	times.To = min(times.To, a.summary.Began.UnixNano())
	if a.From.IsZero() {
		times.From = a.askedTimes().From
	}
	for _, size := range a.sizesWritten(l.Writer.Spec.Name, times) { // A repair of the writer would write all of these.
		if a.scopes[size] == nil {
			a.scopes[size] = &scope{}
		}
		if own := a.scopes[size]; own.times.With(times) != own.times {
			own.times = own.times.With(times)
			own.reader = l.Reader.Spec.Name
		}
	}
}

// dryRequest asks for the windows of a range.
func (a *audit) dryRequest(times engine.Gap) backfill.DryRequest {
	request := backfill.DryRequest{From: timeOf(times.From), To: timeOf(times.To), WithOpen: !a.To.IsZero(), LeastWarnings: true}
	if a.From.IsZero() {
		request.From = time.Time{}
	}
	return request
}

// explain adds the pipeline to an error, and says how to leave it out if the user has not asked for it.
func (a *audit) explain(plan *planner.Plan, err error) error {
	if own := a.scopes[plan]; !own.isAsked {
		return fmt.Errorf("pipeline %s, which is audited as an earlier stage of %s unless --only leaves it out: %w", plan.Spec.Name, own.reader, err)
	}
	return fmt.Errorf("pipeline %s: %w", plan.Spec.Name, err)
}

// asksFor reports whether the flags select the window of a result.
func (s *size) asksFor(r *stream.Result) bool {
	asked := s.askedTimes()
	switch {
	case s.reader == "" || !s.isAsked:
		return s.isAsked
	case s.plan.Spec.Window.Kind() == spec.KindSessions:
		return r.End >= asked.From && r.Start < asked.To
	}
	return r.Start >= asked.From && r.End <= asked.To
}

// mayBeLateInput reports whether an open window may yet give a result that counts in the range of the flags. A later stage
// waits for windows on the clock, but not for sessions and spans.
func (s *size) mayBeLateInput(r *stream.Result) bool {
	middle := r.Start + (r.End-r.Start)/2
	return s.plan.Spec.Window.Kind() != spec.KindClock && middle >= s.askedTimes().From && middle < s.askedTimes().To
}

// askedPartOf returns those windows of a period that the flags select, or zero.
func (s *size) askedPartOf(period engine.Gap) engine.Gap {
	asked := s.askedTimes()
	switch {
	case !s.isAsked:
		return engine.Gap{}
	case s.reader == "":
		return period
	}
	return timesOfWindows(s.plan, engine.Gap{From: max(period.From, asked.From), To: min(period.To, asked.To)})
}
