package spec

// This file has having and top, which choose the results that are written.

// Top keeps the results with the largest values in each window and sink.
type Top struct {
	// N is how many results to keep. Those that tie with the N-th are kept too.
	N int
	// By is the expression by which results are ranked. It uses the names of results and groups.
	By string
}

func (d decoder) top() *Top {
	if !lookup(d.v, "top").Exists() {
		return nil
	}
	t := &Top{}
	whole(d, &t.N, "top", "n")
	parsed(d, &t.By, parseExpression, "top", "by")
	return t
}

// refuseFilters reports the settings that having and top cannot be used with.
func refuseFilters(p Pipeline, refuse func(path, format string, args ...any)) {
	const withUpdates = "cannot be used with updates, because a result that no longer qualifies would stay in the " +
		"updates topic. Remove one of the two"
	// Whether a condition can be used with updates.every depends on its meaning, so the planner decides that.
	if p.Having != "" && p.Updates.Revise > 0 {
		refuse("having", "cannot be used with updates.revise, because a result that no longer qualifies after a revision "+
			"would stay in the updates topic. Remove updates.revise, and raise window.grace if records arrive late")
	}
	if p.Top != nil && p.Updates.Enabled() {
		refuse("top", withUpdates)
	}
	if p.Top != nil && p.Shard == ShardPartition {
		refuse("top", "cannot be used when each partition is aggregated separately, because no worker sees all results "+
			"of a window. Remove shard and partitioner, or rank the results in a second pipeline that reads this one's sink")
	}
}
