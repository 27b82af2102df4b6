package planner

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// nameTwins finds the fields whose names differ only in signs, and renames those with a minus. Telegraf names
// fields after the bounds of buckets, such as 1e+06 and 1e-06.
func nameTwins(sources [][]stream.Field) (twins []stream.Twins) {
	for source, fields := range sources {
		plus := map[string]int{}
		for i, f := range fields {
			if strings.Contains(f.Name, "+") && !strings.Contains(f.Name, "-") {
				plus[f.Name] = i
			}
		}
		for i, f := range fields {
			if f.Elements == stream.EachElement { // Only numbers can move to their twin's name, so two arrays clash.
				continue
			}
			if twin, ok := plus[strings.ReplaceAll(f.Name, "-", "+")]; ok && twin != i {
				fields[i].Name = strings.ReplaceAll(f.Name, "-", "_minus_")
				twins = append(twins, stream.Twins{Source: source, Plus: twin, Minus: i})
			}
		}
	}
	return twins
}
