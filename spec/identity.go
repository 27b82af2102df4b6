package spec

// This file tells a pipeline's identity from its name, so that a pipeline can be renamed.

import "cmp"

// Identity returns the pipeline's ID or, if that is empty, its Name. Everything that is stored in Kafka or compared
// between workers uses the identity, such as the name of the consumer group, while logs and metrics use the name. To
// rename a pipeline and keep its offsets, set its id to the old name.
func (p Pipeline) Identity() string { return cmp.Or(p.ID, p.Name) }

// refuseSharedIDs reports pipelines with the identity of another one. They would be taken for
// versions of one pipeline, and only one of them would run.
func refuseSharedIDs(pipelines []Pipeline, r *report) {
	owners := map[string]Pipeline{}
	for _, p := range pipelines {
		if p.Identity() == p.Name {
			owners[p.Name] = p
		}
	}
	for _, p := range pipelines {
		switch owner, taken := owners[p.Identity()]; {
		case !taken:
			owners[p.ID] = p
		case owner.Name != p.Name:
			e := p.Errorf("id", "%s is also the id of pipeline %s (%v), so only one of them would run. Keep this id "+
				"for the pipeline that has already run with it, and give the other one a new id",
				p.ID, owner.Name, owner.Pos("id"))
			r.add(e.Pos, e.Path, "%s", e.Msg)
		}
	}
}
