package reset

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/groupname"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file finds the consumer groups of exports. A spec may have lost its export since it last ran, so every pipeline
// can have such a group.
//
// The name does not prove that a group belongs to an export. The export of the pipeline b under --group a has the
// group a.b.export, but so does a pipeline with the id export under --group a.b. Only the latter commits checkpoints.

// exportGroupOf returns the group of a pipeline's export, or "" if another pipeline has a group of that name.
func (l *List) exportGroupOf(p *planner.Plan) string {
	group := groupname.OfExport(l.groupsOf(p)[0])
	if l.commits[group].HasCheckpoint() {
		return ""
	}
	return group
}

// isExportOfAnother reports whether a group belongs to the export of a pipeline that is not being reset.
func (l *List) isExportOfAnother(group string) bool {
	exporter, ok := groupname.Exporter(group)
	_, exporterExists := l.commits[exporter]
	return ok && exporterExists && !l.commits[group].HasCheckpoint()
}

// refuseExporters fails if the group of a pipeline's export has a member. A pipeline without an export needs no
// permission for that group, so brokers are asked about it only if they have listed it.
func (l *List) refuseExporters(ctx context.Context, p *planner.Plan) error {
	group := l.exportGroupOf(p)
	_, isListed := l.commits[group]
	if group == "" || !isListed && !p.Spec.Export.Enabled() {
		return nil
	}
	return l.refuseMembers(ctx, p, group)
}

// checkExportGroup keeps a group that has only the name of an export's. The spec of a pipeline with an export claims
// the name, so its group may also have offsets of sinks that have been renamed since.
func (l *List) checkExportGroup(item *Item) {
	foreign := map[string]bool{}
	for id := range l.commits[item.Name] {
		if l.commits[item.Name].Has(id) && !item.Plan.Writes(id.Topic) {
			foreign[id.Topic] = true
		}
	}
	switch {
	case !l.hasRun(item.Plan):
		item.keep("there is no evidence that the pipeline has run on this cluster, so a mirror may have created it")
	case len(foreign) > 0 && !item.Plan.Spec.Export.Enabled():
		item.keep("the pipeline has no export, and does not write %s, so another program may have committed "+
			"these offsets", words.List(slices.Sorted(maps.Keys(foreign)), 3))
	}
}
