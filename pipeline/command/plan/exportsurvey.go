package plan

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/spec"
)

// This file asks the databases and the cluster what the exports would meet. exports.go turns the answers into findings.

// Databases examines the tables of exports, without changing anything.
type Databases interface {
	Survey(context.Context, postgres.Wanted) (postgres.Survey, error)
}

// exportState is what is known online about the export of a version.
type exportState struct {
	surveys map[table.Name]postgres.Survey
	failure error // why some tables have no survey

	compacted []string // sinks
	trimmed   []string // sinks that are not compacted, and from which retention has removed records
}

// surveyExports fills in the exportState of versions that are to be deployed.
func (w *online) surveyExports(ctx context.Context, versions []*version) error {
	if !slices.ContainsFunc(versions, func(v *version) bool { return v.Spec.Export.Enabled() }) {
		return ctx.Err()
	}
	clusterID, err := cluster.IDOf(ctx, w.Cluster())
	if err != nil {
		return err
	}
	// A database that does not answer costs seconds, so it is asked only once.
	failures := map[spec.Database]error{}
	for _, v := range versions {
		tables := v.exportTables()
		if len(tables) == 0 {
			continue
		}
		database := v.Spec.Export.Database
		v.export.surveys = map[table.Name]postgres.Survey{}
		var sinks []string
		for _, t := range tables {
			sinks = append(sinks, t.sinks...)
			if failures[database] == nil && !t.isUnnamed && t.name.Check() == nil {
				failures[database] = w.survey(ctx, v, t, clusterID)
			}
		}
		v.export.failure = failures[database]
		if err := w.findIncompleteSinks(ctx, v, sinks); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (w *online) survey(ctx context.Context, v *version, t *exportTable, clusterID string) error {
	wanted := postgres.Wanted{
		Export: v.Spec.Export, Group: groupname.OfExport(w.Config.GroupOf(v.Plan)), ClusterID: clusterID,
		Name: t.name, Sinks: t.sinks, Columns: t.columns,
	}
	survey, err := w.databases.Survey(ctx, wanted)
	if err == nil {
		v.export.surveys[t.name] = survey
	}
	return err
}

// findIncompleteSinks finds the sinks that do not have all their results any more.
func (w *online) findIncompleteSinks(ctx context.Context, v *version, sinks []string) error {
	sinks = slices.DeleteFunc(sinks, func(sink string) bool { return !w.listed.Has(sink) })
	settings := w.Cluster().Settings(ctx, sinks)
	for _, sink := range sinks {
		if settings[sink].Compacted() {
			v.export.compacted = append(v.export.compacted, sink)
		}
	}
	bounds, err := w.Cluster().Bounds(ctx, without(sinks, v.export.compacted))
	if cluster.IsStop(err) {
		return nil // The checks of startup report a missing permission.
	}
	for id, b := range bounds {
		if b.Start > 0 {
			v.export.trimmed = append(v.export.trimmed, id.Topic)
		}
	}
	return err
}

// explanation returns the cause of a failure and what to do about it, in whole sentences but for the first letter.
func explanation(err error) string {
	if failure, ok := errors.AsType[*postgres.Error](err); ok && failure.Action != "" {
		return words.Stop(failure.Message) + " " + failure.Action
	}
	return words.Stop(err.Error())
}
