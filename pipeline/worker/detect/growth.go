package detect

import (
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// This file warns when the number of groups keeps growing, as it does if a request id is in group_by.
//
// Until each of its devices has reported once, a fleet looks exactly like such ids. So the growth has to go on for longer
// than a fleet can explain: for clearly more than a million groups, or for more than a day.

const (
	// growthRows is the least number of rows that are judged together. Groups are growing if at least one in
	// rowsPerNewGroup of them has a group that the worker has never seen.
	growthRows      = 50_000
	rowsPerNewGroup = 10
	// longestRound is how long a fleet may take until all its devices have reported.
	longestRound = 25 * time.Hour
	// calmAfter is how long the open windows must have few groups for the warning to end without further rows.
	calmAfter = time.Hour
)

// Growth follows the groups of one worker.
type Growth struct {
	judged   engine.Census // the counts at the last verdict
	mostOpen int           // the most groups that open windows have had since then
	added    int64         // the groups that have appeared since the growth began, or 0 if there is no growth
	since    time.Time     // when the growth was first noticed
	calmAt   time.Time     // when the warning ends unless the open windows have many groups again
	calm     bool          // it has ended in that way
}

// observe takes the counts after a step. If they allow a verdict, judged is true, and warn says whether the groups keep
// growing.
func (g *Growth) observe(c engine.Census, maxGroups int, now time.Time) (warn, judged bool) {
	g.mostOpen = max(g.mostOpen, c.Open)
	if c.Open > specfields.FormerMaxGroups {
		g.calmAt = now.Add(calmAfter)
		g.calm = false
	} else if !g.calm && now.After(g.calmAt) {
		g.calm = true
		g.mostOpen = 0
		return false, true
	}

	rows := c.Rows - g.judged.Rows
	if rows < max(growthRows, c.Seen/16) { // The estimate of a larger number rises in larger steps.
		return false, false
	}
	added := c.Seen - g.judged.Seen
	// Groups that come and go, such as orders, do no harm while the open windows have few of them.
	holdsMany := g.mostOpen > specfields.FormerMaxGroups
	g.judged = c
	g.mostOpen = 0
	if added*rowsPerNewGroup < rows {
		g.added = 0
		return false, true
	}
	if g.added == 0 {
		g.since = now
	}
	g.added += added
	largestFleet := int64(max(maxGroups, specfields.DefaultMaxGroups))
	beyondFleet := g.added > largestFleet+largestFleet/10 || now.Sub(g.since) > longestRound
	return holdsMany && beyondFleet, true
}

// Check takes the counts after a step of the worker.
func (g *Growth) Check(c engine.Census, pipeline *spec.Pipeline, now time.Time) (finding.Finding, Verdict) {
	warn, judged := g.observe(c, pipeline.MaxGroups, now)
	if !judged {
		return finding.Finding{}, Undecided
	}
	if !warn {
		return finding.Finding{}, Healthy
	}
	f := finding.Problem(finding.GroupsGrowing,
		"The number of groups keeps growing. About %s new groups have appeared, and at least one record in %d still "+
			"starts another. Each group takes memory until its window closes.", words.Number(g.added/1000*1000), rowsPerNewGroup).
		With("groups", g.added)
	const check = "Check group_by and series for a field that is new in almost every record, such as a request id or a timestamp."
	if specfields.SetsMaxGroups(*pipeline) { // The user expects many groups.
		return f.Do(check), Harmless
	}
	return f.Do(check + " If these groups are intended, set max_groups in the spec, and this is only logged."), Harmful
}
