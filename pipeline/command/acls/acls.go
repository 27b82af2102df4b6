// Package acls lists the Kafka permissions that aggrun needs, as `aggrun acls` prints them.
package acls

import (
	"cmp"
	"regexp/syntax"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// ACL is one permission that aggrun needs, in the terms of kafka-acls.sh. It has no principal or host, which depend on
// the deployment.
type ACL struct {
	// Resource is the resource type: "topic", "group" or "transactional-id".
	Resource string `json:"resource"`
	// Name is the name of the resource, a prefix of names if Prefixed is set, or "*" for all resources of the type.
	Name string `json:"name"`
	// Prefixed says that the resource pattern type is prefixed rather than literal.
	Prefixed bool `json:"prefixed"`
	// Operation is the operation to allow, such as "Read", "Write" or "DescribeConfigs".
	Operation string `json:"operation"`
	// Why explains to a human reader what aggrun uses the permission for.
	Why string `json:"why"`
}

// everything is Kafka's wildcard, which matches every resource of a type.
const everything = "*"

// The operations that a worker needs on each kind of resource, and why. Read and Write
// include Describe, which is listed for the people who look for it.
var (
	ofSource = []asked{
		{"Read", "fetch records and commit offsets"},
		{"Describe", "find its partitions, offsets and leaders"},
		{"DescribeConfigs", "check its compaction and retention settings"},
	}
	ofSink = []asked{
		{"Write", "write results"},
		{"Describe", "find its partitions and leaders"},
		{"DescribeConfigs", "wait until it exists, and check its retention"},
		{"Read", "find existing results if the group has lost its offsets"},
	}
	ofDeadLetter = []asked{
		{"Write", "write dead letters"},
		{"Describe", "find its partitions and leaders"},
		{"DescribeConfigs", "wait until it exists, and find its size limit"},
	}
	ofState = []asked{
		{"Write", "save state"},
		{"Read", "load state after a restart"},
		{"Describe", "find its offsets and its leader"},
		{"DescribeConfigs", "check its retention, and find its size limit"},
	}
	ofGroup = []asked{
		{"Read", "join the group and commit offsets"},
	}
	ofExportGroup = []asked{
		{"Read", "share the export among the workers, and commit its offsets"},
	}
	ofTransactions = []asked{
		{"Write", "write results and offsets in one transaction"},
		{"Describe", "wait until a transaction is complete"},
	}
	ofRevisions = []asked{
		{"Write", "write revised results, with one id for each shard"},
		{"Describe", "find its coordinator"},
	}
	ofEarlierGroup = []asked{
		{"Describe", "follow the commits of an earlier stage"},
	}
	ofEarlierSource = []asked{
		{"Describe", "see how far an earlier stage has read it"},
	}
	toCreate = asked{"Create", "create it if it is missing; not needed if sink.create is false"}
)

// The operations that an Inspector needs.
var (
	toInspect = []asked{
		{"Read", "read its last records"},
		{"Describe", "find its partitions and offsets"},
		{"DescribeConfigs", "check its retention and other settings"},
	}
	toInspectState = append([]asked{{"Read", "find what a change does to open windows"}}, toInspect[1:]...)
	toInspectGroup = []asked{{"Describe", "read its offsets and checkpoints"}}
)

// ofExportedSink are the operations on the sinks and updates topics of a pipeline with an export. Every pipeline may read
// these topics, so only the reason differs.
var ofExportedSink = append(slices.Clone(ofSink[:3]), asked{"Read", "export its results, and find them if the group has lost its offsets"})

// toBackfill are the operations that a backfill needs on a sink.
var toBackfill = append(slices.Clone(ofSink[:3]), asked{"Read", "find existing results"})

// The operations that an audit needs.
var (
	toAuditSource  = append([]asked{{"Read", "compute the results again"}}, toInspect[1:]...)
	toAuditResults = append([]asked{{"Read", "find the published results"}}, toInspect[1:]...)
	toAuditInputs  = append([]asked{{"Read", "find the revised results of an earlier stage"}}, toInspect[1:]...)
)

type asked struct{ operation, why string }

// ForRun returns the permissions that a worker needs for the plans, and no others. It does not contact the cluster, so for
// topics that a glob or regex selects, it returns an ACL for the literal prefix of the pattern, or for "*" if there is
// none.
//
// Only cfg.Group, cfg.Instance and cfg.Writers are used. If Instance is empty, the ACLs cover the transactional ids of
// all instances. Writers are needed if the plans read the results of pipelines that run elsewhere.
func ForRun(cfg supervisor.Config, plans []*planner.Plan) []ACL {
	var all list
	for _, p := range plans {
		sink, letters, state := ofSink, ofDeadLetter, ofState
		if p.Spec.Export.Enabled() {
			sink = ofExportedSink
		}
		if p.Spec.Sink.Create {
			sink, letters, state = append(slices.Clone(sink), toCreate), append(slices.Clone(letters), toCreate), append(slices.Clone(state), toCreate)
		}
		for _, src := range p.Spec.Sources {
			for _, n := range sourceNames(src) {
				all.add("topic", n, ofSource)
				all.addSinks(p, n, sink)
			}
		}
		all.addSpans(p)
		all.add("topic", extent{p.DeadLetter(), false}, letters)
		group := cfg.GroupOf(p)
		if p.UsesState() {
			all.add("topic", extent{planner.StateTopic(group), false}, state)
		}
		all.add("group", extent{group, false}, ofGroup)
		if p.Spec.Export.Enabled() {
			all.add("group", extent{groupname.OfExport(group), false}, ofExportGroup)
		}
		all.add("transactional-id", extent{group + "." + cfg.Instance, cfg.Instance == ""}, ofTransactions)
		if p.Spec.Updates.Revise > 0 {
			all.add("transactional-id", begins(supervisor.ReviseIDs(group)), ofRevisions)
		}
	}
	all.addEarlierStages(cfg, plans)
	return distinct(all)
}

// ForPlan returns the read-only permissions that "aggrun plan" needs for the plans. Only
// cfg.Group and cfg.Writers are used.
func ForPlan(cfg supervisor.Config, plans []*planner.Plan) []ACL {
	var all list
	for _, p := range plans {
		for _, src := range p.Spec.Sources {
			for _, n := range sourceNames(src) {
				all.add("topic", n, toInspect)
				all.addSinks(p, n, toInspect)
			}
		}
		if p.UsesState() {
			all.add("topic", extent{planner.StateTopic(cfg.GroupOf(p)), false}, toInspectState)
		}
		all.addSpans(p)
		all.add("group", extent{cfg.GroupOf(p), false}, toInspectGroup)
	}
	all.addEarlierStages(cfg, plans)
	return distinct(all)
}

// ForBackfill returns the permissions that a backfill needs for the plans. Only cfg.Group and cfg.Writers are used.
func ForBackfill(cfg supervisor.Config, plans []*planner.Plan) []ACL {
	var all list
	for _, p := range plans {
		sink := toBackfill
		if p.Spec.Sink.Create {
			sink = append(slices.Clone(sink), toCreate)
		}
		for _, src := range p.Spec.Sources {
			for _, n := range sourceNames(src) {
				all.add("topic", n, ofSource)
				all.addSinks(p, n, sink)
			}
		}
		all.addSpans(p)
		group := cfg.BackfillGroup(p)
		all.add("group", extent{cfg.GroupOf(p), false}, toInspectGroup)
		all.add("group", extent{group, false}, ofGroup)
		all.add("transactional-id", extent{group + "." + supervisor.BackfillInstance, false}, ofTransactions)
	}
	all.addEarlierStages(cfg, plans)
	return distinct(all)
}

// ForAudit returns the read-only permissions that "aggrun audit" and "aggrun explain" need for the plans. Only
// cfg.Group and cfg.Writers are used.
func ForAudit(cfg supervisor.Config, plans []*planner.Plan) []ACL {
	var all list
	for _, p := range plans {
		for _, src := range p.Spec.Sources {
			for _, n := range sourceNames(src) {
				all.add("topic", n, toAuditSource)
				all.addSinks(p, n, toAuditResults)
			}
		}
		all.addSpans(p)
		all.add("group", extent{cfg.GroupOf(p), false}, toInspectGroup)
	}
	for _, p := range plans {
		for _, link := range stages.Links(p, cfg.Writers) {
			if link.Writer.Spec.Updates.Revise > 0 {
				all.add("topic", extent{link.Writer.Spec.Updates.TopicOf(link.Topic), false}, toAuditInputs)
			}
		}
	}
	all.addEarlierStages(cfg, plans)
	return distinct(all)
}

type list []ACL

func (all *list) add(resource string, n extent, ask []asked) {
	for _, a := range ask {
		*all = append(*all, ACL{resource, n.name, n.prefix, a.operation, a.why})
	}
}

// addSinks adds the sinks of a source and their updates topics, in all window sizes.
func (all *list) addSinks(p *planner.Plan, source extent, ask []asked) {
	for _, size := range p.Sizes() {
		if all.add("topic", sinkName(size, source), ask); p.Spec.Updates.Enabled() {
			all.add("topic", sinkName(size.Companion(), source), ask)
		}
	}
}

// addEarlierStages adds what the plans need in order to follow earlier stages. A stage that is among the plans needs
// nothing more, because its own permissions include these.
func (all *list) addEarlierStages(cfg supervisor.Config, plans []*planner.Plan) {
	for _, p := range plans {
		for _, writer := range stages.NewFollower(p, cfg.Writers, false).Writers() {
			if slices.ContainsFunc(plans, func(own *planner.Plan) bool { return own.Spec.Identity() == writer.Spec.Identity() }) {
				continue
			}
			all.add("group", extent{cfg.GroupOf(writer), false}, ofEarlierGroup)
			for _, src := range writer.Spec.Sources {
				for _, n := range sourceNames(src) {
					all.add("topic", n, ofEarlierSource)
				}
			}
		}
	}
}

func (all *list) addSpans(p *planner.Plan) {
	if s := p.Spec.Window.Spans; s != nil {
		all.add("topic", extent{s.Topic(), false}, append([]asked{{"Read", "fetch the spans of window.from"}}, ofSource[1:]...))
	}
}

// extent is the set of resources that an ACL covers: one name, or all names with a prefix.
type extent struct {
	name   string
	prefix bool
}

// begins returns the extent that covers all names with the prefix text. An empty text covers every name.
func begins(text string) extent { return extent{cmp.Or(text, everything), text != ""} }

func sourceNames(s spec.Source) []extent {
	if s.Regex != "" {
		return []extent{begins(regexPrefix(s.Regex))}
	}
	var all []extent
	for _, topic := range s.Topics {
		if i := strings.IndexAny(topic, stream.GlobCharacters); i >= 0 {
			all = append(all, begins(topic[:i]))
		} else {
			all = append(all, extent{topic, false})
		}
	}
	return all
}

// regexPrefix returns a prefix that all topic names have which the regular expression matches from start to end.
func regexPrefix(text string) string {
	parsed, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return "" // the spec package has refused it
	}
	prefix, _ := literalPrefix(parsed)
	return prefix
}

// literalPrefix returns a prefix of every text that re matches. whole reports that re
// matches nothing but this prefix: then the prefix of what follows re can be appended.
func literalPrefix(re *syntax.Regexp) (prefix string, whole bool) {
	switch re.Op {
	case syntax.OpEmptyMatch, syntax.OpBeginText:
		return "", true
	case syntax.OpLiteral:
		if re.Flags&syntax.FoldCase == 0 {
			return string(re.Rune), true
		}
	case syntax.OpCapture:
		return literalPrefix(re.Sub[0])
	case syntax.OpConcat:
		for _, sub := range re.Sub {
			text, whole := literalPrefix(sub)
			if prefix += text; !whole {
				return prefix, false
			}
		}
		return prefix, true
	}
	return "", false
}

// sinkName returns where the results of a source go: a topic, or a prefix of topics.
func sinkName(p *planner.Plan, source extent) extent {
	template := p.Spec.Sink.Topic
	head, rest, found := strings.Cut(template, "{")
	switch {
	case !found:
		return extent{template, false}
	case !source.prefix && source.name != everything:
		return extent{p.Sink(source.name), false}
	case strings.HasPrefix(rest, "topic}") && source.prefix:
		return begins(head + source.name)
	}
	return begins(head)
}

// distinct keeps the first of equal permissions, and drops those that a wider one
// covers.
func distinct(all []ACL) []ACL {
	var kept []ACL
	for i, a := range all {
		covered := slices.ContainsFunc(all[:i], func(b ACL) bool { return b.same(a) }) ||
			slices.ContainsFunc(all, func(b ACL) bool { return b.covers(a) })
		if !covered {
			kept = append(kept, a)
		}
	}
	return kept
}

func (a ACL) same(b ACL) bool {
	return a.Resource == b.Resource && a.Operation == b.Operation && a.Name == b.Name && a.Prefixed == b.Prefixed
}

// covers reports whether a is wider than b, so that b is not needed.
func (a ACL) covers(b ACL) bool {
	if a.same(b) || a.Resource != b.Resource || a.Operation != b.Operation {
		return false
	}
	return a.Name == everything || a.Prefixed && strings.HasPrefix(b.Name, a.Name) && b.Name != everything
}
