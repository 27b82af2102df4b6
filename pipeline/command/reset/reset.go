// Package reset implements `aggrun reset`, which deletes the topics, consumer groups and registry subjects that belong
// to some pipelines. It works in two steps, so that the user can confirm first:
//
//	plans -> Run -> List -> List.Warnings and List.Notes, for the user to confirm -> List.Delete
//
// Run itself changes nothing. It collects everything that has one of the pipeline's names, and then spares each item unless
// there is evidence that this pipeline created it on this cluster. A matching name is not enough, and neither is the
// header of a record, because replicators such as MirrorMaker copy headers. The evidence depends on the item:
//
//   - For a topic with records, aggrun must have written all of them, in transactions and directly to this topic
//     (records.go, evidence.go).
//   - For an empty topic, a checkpoint must name it, and it must set message.timestamp.type, as the topics that aggrun
//     creates do (evidence.go).
//   - For the state topic, the pipeline must have run on this cluster, or the topic must have that setting
//     (evidence.go).
//   - For a consumer group, its offsets must have checkpoints for the topics of this cluster (offsets.go).
//   - For the group of an export, the pipeline must have run on this cluster, and the offsets must have no checkpoints
//     (exports.go).
//   - For a subject, the records to be deleted must use one of its schemas, or a checkpoint must name its topic
//     (subjects.go).
//
// The List gives the reason for each item that is kept. If a reset would delete something that a running worker or a
// downstream pipeline still uses, Run refuses the entire reset.
package reset

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// request says which pipelines are reset, and where.
type request struct {
	Plans    []*planner.Plan
	All      []*planner.Plan // of the spec files, with Plans
	Prefix   string          // the --group of their workers
	Cluster  *cluster.Client
	Admin    *kadm.Client
	Registry *registry.Client // of the sinks; nil if none of the plans needs it
	Log      *slog.Logger

	// Schemas returns the registries of a plan's sources. They are only needed to read event times, for the warnings.
	Schemas func(*planner.Plan) (*cluster.Schemas, error)
}

// Kind is what an item is to its pipeline.
type Kind string

// The kinds of items.
const (
	Group       Kind = "consumer group"
	ExportGroup Kind = "export group"
	Offsets     Kind = "offsets" // those of the pipeline, in a group that is kept because it has other offsets too
	State       Kind = "state topic"
	Sink        Kind = "sink"
	Updates     Kind = "updates topic"
	DeadLetters Kind = "dead-letter topic"
	Subject     Kind = "subject"
)

// Item is a group, a topic or a subject that exists under a name of a pipeline.
type Item struct {
	Plan    *planner.Plan
	Kind    Kind
	Name    string
	Kept    string   // why it is not deleted; "": it is
	Records int64    // in a topic, if they were counted
	Readers []string // the consumer groups of other programs that have offsets in a topic

	seen    contents // of a sink, an updates topic or a dead-letter topic
	empty   bool     // the topic has no committed record, and no spec or group shows another use of it
	sources []string // for Offsets: the topics whose offsets are deleted
	loss    loss     // of a sink or a dead-letter topic
	// otherBasisThrough is the end of the last window that a sink got from other topics or settings, or None.
	otherBasisThrough int64
}

func (i *Item) isTopic() bool { return !i.isGroup() && i.Kind != Subject }

func (i *Item) isGroup() bool { return i.Kind == Group || i.Kind == ExportGroup || i.Kind == Offsets }

func (i *Item) hasResults() bool { return i.Kind == Sink || i.Kind == Updates }

// keep spares an item. The first reason counts.
func (i *Item) keep(format string, args ...any) {
	if i.Kept == "" {
		i.Kept = fmt.Sprintf(format, args...)
	}
}

// List is what a reset would delete, and what it would keep.
type List struct {
	Items []*Item

	request request
	topics  kadm.TopicDetails                      // all that exist
	commits map[string]cluster.Commits             // of all groups
	checked map[stream.Partition]checkpoint.Bounds // of the topics whose records were read

	transactionalIDs map[int64]string // by producer id, as far as brokers remember them and show them to us
}

// Run finds the consumer groups, topics and schema subjects that belong to the plans, as `aggrun reset` does. It
// calls use with the list, and returns the error of that call. Nothing is deleted unless use calls the list's Delete
// method, which works only until use returns.
//
// The relevant fields of cfg are the connections, Group, Writers and Log.
func Run(ctx context.Context, cfg supervisor.Config, plans []*planner.Plan, use func(*List) error) error {
	if cfg.Writers == nil {
		cfg.Writers = plans
	}
	in, err := supervisor.Inspect(ctx, cfg, nil) // a reset works without the registries of sources
	if err != nil {
		return err
	}
	defer in.Close()
	r := request{Plans: plans, All: in.Config.Writers, Prefix: cfg.Group, Cluster: in.Cluster(), Admin: in.Admin(), Log: in.Config.Log}
	r.Schemas = in.Schemas
	for _, p := range plans {
		if r.Registry == nil {
			if r.Registry, err = in.Config.Registry(p.Spec.Sink.NeedsRegistry(), spec.SinkRegistry); err != nil {
				return supervisor.Named(p, err)
			}
		}
	}
	list, err := find(ctx, r)
	if err != nil {
		return in.Config.Explain(err)
	}
	return use(list)
}

// find returns what belongs to the pipelines, or why they must not be reset now.
func find(ctx context.Context, r request) (_ *List, err error) {
	l := &List{request: r}
	if l.topics, err = r.Cluster.List(ctx, 0); err != nil {
		return nil, cluster.Denied(err, "list topics")
	}
	steps := []func(context.Context) error{
		l.readCommits, l.findGroups, l.findTopics, l.checkOtherGroups, l.checkRecords, l.checkEvidence, l.findSubjects, l.findLosses,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(l.Items, func(a, b *Item) int { return slices.Index(r.Plans, a.Plan) - slices.Index(r.Plans, b.Plan) })
	return l, nil
}

// Doomed returns the items that Delete deletes.
func (l *List) Doomed() []*Item { return l.where(func(i *Item) bool { return i.Kept == "" }) }

func (l *List) where(wanted func(*Item) bool) []*Item {
	return slices.DeleteFunc(slices.Clone(l.Items), func(i *Item) bool { return !wanted(i) })
}

func (l *List) doomedTopics() []*Item {
	return l.where(func(i *Item) bool { return i.isTopic() && i.Kept == "" })
}

// has reports whether any item is as wanted.
func (l *List) has(wanted func(*Item) bool) bool { return slices.ContainsFunc(l.Items, wanted) }

func (l *List) add(p *planner.Plan, kind Kind, name string) *Item {
	item := &Item{Plan: p, Kind: kind, Name: name}
	l.Items = append(l.Items, item)
	return item
}

func namesOf(items []*Item) (names []string) {
	for _, item := range items {
		names = append(names, item.Name)
	}
	return names
}
