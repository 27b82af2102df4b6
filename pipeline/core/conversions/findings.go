package conversions

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/textparts"
)

// This file puts the losses into words.

// Case is a record in which a conversion has lost something that matters.
type Case struct {
	expression.LostValue
	Offset int64 // of the record

	partition stream.Partition
	plan      *planner.Plan
	path      string // of the expression in the spec
}

// Finding returns the warning about the case, which names the record by its position in Kafka.
func (c Case) Finding() finding.Finding {
	return c.FindingIn(fmt.Sprintf("offset %d of topic %s, partition %d", c.Offset, c.partition.Topic, c.partition.ID))
}

// FindingIn is like Finding for a record that has another name, such as "line 3".
func (c Case) FindingIn(record string) finding.Finding {
	var f finding.Finding
	if c.Loss == expression.Rounded {
		f = finding.New(finding.IntegersRounded, "%s rounds %.60q (%s), because its result is a double. Integers beyond 2^53 that "+
			"differ only in their last digits then count as the same. If they are ids, use `%s` without the conversion.",
			c.subject(), c.Value, record, c.Call.Operands()[0])
	} else {
		f = finding.New(finding.StringsUnread, "%s cannot read %.60q (%s), so such values are missing. %s",
			c.subject(), c.Value, record, c.remedy())
	}
	f = f.Quoting(fmt.Sprintf("%.60q (%s)", c.Value, record), "a value ("+record+")")
	return f.At(c.plan.Spec, c.path).Keyed(c.path, c.Call)
}

func (c Case) subject() string { return fmt.Sprintf("In %s, %s", c.path, c.Call) }

func (c Case) remedy() string {
	if !math.IsNaN(textparts.Duration([]byte(c.Value))) {
		return fmt.Sprintf("If every value has a unit of time, `duration(%s)` reads them as seconds.", c.Call.Operands()[0])
	}
	return "Change the expression so that it reads them, or give it a default with ??. A running pipeline reports them " +
		"only if a condition under expect requires the value."
}
