package spec

// This file has having and top, which choose the results that are written.

// Top keeps the results with the largest values in each window and sink.
type Top struct {
	// N is how many results to keep in each ranking. Ties says what happens to those that tie with the N-th.
	N int
	// By is the expression by which results are ranked. It uses the names of results and groups.
	By string
	// Per names the groups for whose values the results are ranked separately. Without it, a window has one ranking.
	Per []string `json:",omitempty"`
	// Rank is the name of the field that has a result's position in its ranking, or "" if there is no such field.
	Rank string `json:",omitempty"`
	// Ties is empty unless the spec sets it, which means the same as TiesKeep.
	Ties Ties `json:",omitempty"`
}

// Ties says how top ranks results that have the same value.
type Ties string

// The values of top.ties.
const (
	TiesKeep  Ties = "keep"  // They share a position, as with RANK in SQL.
	TiesBreak Ties = "break" // They are ordered by their groups, as with ROW_NUMBER.
)

func (d decoder) top() *Top {
	if !lookup(d.v, "top").Exists() {
		return nil
	}
	t := &Top{}
	whole(d, &t.N, "top", "n")
	parsed(d, &t.By, parseExpression, "top", "by")
	t.Per = d.groupNames("top", "per")
	d.into(&t.Rank, "top", "rank")
	d.into(&t.Ties, "top", "ties")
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
