package windows

import (
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the mistakes in having and top.by that only the records can reveal: the operation of a field that
// does not exist, an entry that no group has, and a string that is used as a number. Each can keep a sink empty, which
// looks normal for an alert. A misspelt entry in top.per puts all results in one ranking. What is found leads to a
// warning, and never affects a result.

// nameEvidence is what the results so far have shown about one read of an expression.
type nameEvidence struct {
	// usable is set for good by the first result that has a usable value. Until then, suspect says that one had none.
	usable, suspect bool
	// example is the first value of the wrong type, in JSON.
	example string
}

// noteValue takes note of what a result has for a read. converted says whether it could be read in the type of its use.
//
// A missing value is suspect only for an entry. The planner has checked the names of groups and aggregates, and bind
// checks those of operations.
func (n *nameEvidence) noteValue(read *planner.ResultRead, value stream.GroupValue, converted bool) {
	switch {
	case n.usable, read.Part == planner.PartOperation:
	case value == nil:
		n.suspect = n.suspect || read.Entry != ""
	case converted:
		n.usable = true
	case n.example == "":
		n.suspect = true
		n.example = string(value.AppendJSON(nil))
	}
}

// unusableNames returns the names that have had no usable value so far, unless the expression provides for that.
func (c *chooser) unusableNames() (names []stream.UnusableName) {
	for _, re := range []*resultEvaluator{c.having, c.topBy} {
		if re == nil {
			continue
		}
		for i, n := range re.evidence {
			if n.suspect && !n.usable && !re.reads[i].Guarded {
				names = append(names, stream.UnusableName{Setting: re.setting, Read: i, Example: n.example})
			}
		}
	}
	if c.ranker == nil {
		return names
	}
	for i, n := range c.ranker.evidence {
		if n.suspect && !n.usable {
			names = append(names, stream.UnusableName{Setting: planner.PerSetting, Read: i})
		}
	}
	return names
}
