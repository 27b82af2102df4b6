package preflight

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// This file checks the topic that declares windows. Two plans read it as their source, so the checks are
// those of sources.

// checkSpans refuses a start if the spans cannot be read, and gives the topics the types of window.keep.
func (c *check) checkSpans(ctx context.Context, all Topics) error {
	plan := c.plan.Spans
	if plan == nil || len(all) == 0 {
		return nil
	}
	var topic *Topic
	for _, reader := range []*planner.Plan{plan.Start, plan.End} {
		known := c.Known
		known.Memory, known.Running = nil, nil
		sub := newCheck(reader, c.cluster, c.schemas.Reading(reader), known)
		err := sub.checkSpanTopic(ctx, c.plan)
		if c.Running == nil {
			c.adopt(sub)
		}
		if len(sub.report.Topics) > 0 {
			c.report.Spans = sub.report.Topics[0]
		}
		if err != nil || len(sub.report.Topics.Usable()) == 0 {
			return err
		}
		topic = sub.report.Topics[0]
	}
	serde := c.schemas.Reading(plan.End).Trial(slog.New(slog.DiscardHandler))
	_ = topic.Teach(serde) // it has no fields whose names could clash
	for _, a := range all {
		a.Kept = serde.Groups(topic.Name)
	}
	if c.Running == nil && !c.Backfill {
		c.readTails(ctx, Topics{topic})
		c.warnOfSpans(ctx, plan, topic)
	}
	return nil
}

// checkSpanTopic is run for a plan that reads the spans of another. An error may pass.
func (c *check) checkSpanTopic(ctx context.Context, of *planner.Plan) error {
	list, err := c.cluster.List(ctx, c.Limits.ListAge)
	if err != nil {
		return cluster.Denied(err, "list topics")
	}
	name := c.plan.Exact()[0]
	d, listed := list[name]
	if !listed {
		return c.refuseUnlisted(ctx, name, list)
	}
	all := Topics{c.newTopic(d)}
	c.report.Topics = all
	checkPermissions(ctx, c, all.Usable())
	c.readSettings(ctx, all.Usable())
	checkRetention(&check{plan: of}, all.Usable())
	findSchemas(ctx, c, all.Usable())
	sampleJSON(ctx, c, all.Usable())
	for _, a := range all.Usable() {
		a.Err = unwrap(ctx, c, a)
	}
	if c.excludeUnsuitable(); len(all.Transient()) > 0 {
		return all.Err()
	}
	if err := all.Err(); err != nil {
		c.findExcluded(all[0], false)
		c.report.Refusal = stream.Stopf("%v", err)
		return nil
	}
	err = c.checkFields(ctx)
	c.warnOfJSONFields(ctx)
	return err
}

// refuseUnlisted refuses a topic of spans that does not exist, unless another pipeline will create it.
func (c *check) refuseUnlisted(ctx context.Context, name string, list kadm.TopicDetails) error {
	for _, w := range c.Writers {
		if w.Writes(name) {
			return nil
		}
	}
	missing, errs := c.cluster.Missing(ctx, []string{name})
	if !errors.Is(missing[name], kerr.UnknownTopicOrPartition) {
		return about(name, errors.Join(errs[name], missing[name], errUnlisted))
	}
	return c.refuse(finding.TopicMissing, "window.from", stream.Stopf("topic %s of window.from does not exist%s Check "+
		"the spelling, or create the topic", name, cmp.Or(didYouMean([]string{name}, list), ".")))
}

// adopt takes what the check of a topic of spans has found. Both of its plans may find the same.
func (c *check) adopt(sub *check) {
	c.report.Findings = append(c.report.Findings, sub.report.Findings...)
	if c.report.Refusal == nil {
		c.report.Refusal = sub.report.Refusal
	}
	for _, f := range sub.report.Log {
		if f.Severity >= finding.Warning && !slices.ContainsFunc(c.report.Log, f.Same) {
			c.report.Log = append(c.report.Log, f)
		}
	}
}

// A span in TAI that is taken for UTC ends about 37 s after it really did, less the time until its record came.
const (
	leastTAILead = int64(20 * time.Second)
	mostTAILead  = int64(39 * time.Second)
)

// warnOfSpans judges the last records of the topic of spans.
func (c *check) warnOfSpans(ctx context.Context, plan *planner.Spans, topic *Topic) {
	declared, err := c.schemas.Trial(slog.New(slog.DiscardHandler)).DecodeSpans(ctx, topic.Last())
	if err != nil { // the worker meets it again
		return
	}
	ledger := spans.NewLedger(plan.Rules, len(topic.Partitions), stream.None)
	ledger.Take(spans.News{Declared: declared}, time.Now().UnixNano(), stream.None)
	byOutcome, inTAI := [spans.NumOutcomes][]spans.Entry{}, 0
	for _, e := range ledger.Entries() {
		byOutcome[e.Outcome] = append(byOutcome[e.Outcome], e)
		if e.Span != nil && e.Span.End-e.Stamp >= leastTAILead && e.Span.End-e.Stamp <= mostTAILead {
			inTAI++
		}
	}
	for outcome, entries := range byOutcome {
		if n := len(entries); n > 0 && spans.Outcome(outcome).Lost() {
			var cure advice.Advice
			lost := status.ExplainSpan(entries[n-1])
			if spans.Outcome(outcome) == spans.Overlapping {
				cure = c.set("window.overlap", true)
				lost.Advice = "If spans may overlap or arrive out of order, write " + cure.String()
			}
			f := finding.New(finding.SpansLost, "%s This affects %d of the last %s in topic %s (for example: %s). %s",
				sentence(lost.What), n, words.Plural(len(declared), "span"), topic.Name, lost.Example, sentence(lost.Advice)).Advising(cure)
			f = f.Quoting(lost.Example, fmt.Sprintf("offset %d of partition %d", entries[n-1].Offset, entries[n-1].Partition))
			c.report.Findings = append(c.report.Findings, f.Keyed(outcome, n).At(c.plan.Spec, "window.from"))
		}
	}
	if !plan.TAI && 2*inTAI > len(declared) {
		f := finding.New(finding.SpansInTAI, "Recent spans in topic %s end about half a minute after their records were "+
			"written, which suggests that their times are in TAI rather than UTC. If they are, write %s.",
			topic.Name, c.set("window.scale", string(spec.ScaleTAI)))
		c.warn("window.end", f.On(topic.Name))
	}
}
