// Package plan works out what deploying a set of specs would do. It is the logic of `aggrun plan`. Begin with Preview.
//
//	plans, and the plans of --base -> Online or Offline -> Report
//
// The interface world hides where the knowledge about topics comes from. Online asks the cluster and preflight.Check
// (online.go), whereas Offline reads a folder of schemas (offline.go). The checks are the same in both cases. Begin
// with run in this file, and then change.go, which calls them. Each check is in a file that is named after its subject.
// Together they aim to report:
//
//  1. everything that startup would refuse or warn about;
//  2. every change to which topics are read, or to what the consumers of a sink receive;
//  3. every setting that would be ignored;
//  4. every spec that would produce no results, or only dead letters, from recent records;
//  5. what an export would do to its tables, and what would keep it from writing there.
//
// Users turn off a check that fails every pull request. So a warning that also applies to the running version is
// downgraded to a note (standing.go).
package plan

import (
	"cmp"
	"context"
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// world knows topics.
type world interface {
	// inspect fills in the topics of versions, and what startup would say of them.
	inspect(ctx context.Context, versions []*version) error
	// try runs about n recent records of each topic through versions, the same ones through all.
	try(ctx context.Context, versions []*version, n int64) error
	// changesSchemas reports whether the base has other schemas than a version for some of its topics.
	changesSchemas(v *version) bool
}

// How many records of each topic are tried. More are read only for a changed pipeline that makes
// nothing of the first ones: it may be meant for rare records.
const (
	fewRecords  = 200
	manyRecords = 10_000
)

// review is one run of the checks.
type review struct {
	Options
	changes  []*change
	ofOthers []finding.Finding // about pipelines that Only leaves out
}

// run reviews plans. base may be empty.
func run(ctx context.Context, w world, plans, base []*planner.Plan, o Options) (*Report, error) {
	r := &review{Options: o}
	selected, selectedBase, others := r.selectVersions(versionsOf(plans), versionsOf(base))
	r.pairByID(selected, selectedBase)
	for _, c := range r.changes {
		c.otherSchemas = c.base != nil && c.next != nil && w.changesSchemas(c.next)
		c.same = c.same && !c.otherSchemas
	}
	versions := r.versions(func(*change) bool { return true })
	if err := w.inspect(ctx, versions); err != nil {
		return nil, err
	}
	r.pairRenamed()
	r.dropRemoved()
	if err := w.try(ctx, r.versions(func(c *change) bool { return c.next != nil }), fewRecords); err != nil {
		return nil, err
	}
	if err := w.try(ctx, r.versions((*change).wantsMoreRecords), manyRecords); err != nil {
		return nil, err
	}
	for _, c := range r.changes {
		c.compare()
	}
	r.ofOthers = r.checkStagesBeside(others)
	return r.report(), nil
}

// versions returns the versions of some changes. The base of an unchanged pipeline is left out: it
// has nothing else to say.
func (r *review) versions(wanted func(*change) bool) (all []*version) {
	for _, c := range r.changes {
		if !wanted(c) {
			continue
		}
		if c.next != nil {
			all = append(all, c.next)
		}
		if c.base != nil && !c.same {
			all = append(all, c.base)
		}
	}
	return all
}

func (r *review) report() *Report {
	out := &Report{Findings: r.ofOthers}
	for _, c := range r.changes {
		out.Pipelines = append(out.Pipelines, c.entry)
		out.Findings = slices.Concat(out.Findings, c.findings, c.state)
	}
	slices.SortStableFunc(out.Pipelines, func(a, b Pipeline) int { return cmp.Compare(a.Name, b.Name) })
	out.Findings = r.mergeTopics(finding.Sort(out.Findings))
	return out
}

// commands returns the builder of the commands that the report recommends for a version.
func (r *review) commands(v *version) advice.Commands {
	return advice.Commands{Flags: r.Flags}.ForFile(v.Spec.Name, v.Spec.Pos("").File, r.Group)
}
