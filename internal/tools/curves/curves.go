package main

import (
	"fmt"
	"slices"
	"strings"
)

// curve shows how the cost depends on one thing. All else is as in aggrun bench's work
// "first".
type curve struct {
	name, title, axis string
	log               bool     // the axis is logarithmic
	panels            []string // the panels of the picture; none: the usual ones
	points            []point
}

// point is one load and pipeline on a curve.
type point struct {
	x     float64
	label string  // the name of x, if the number alone is not clear
	share float64 // of the records, if all would take too long; 0: all of them
	flags []string
	spec  string
}

const (
	basic = "count, min, max, mean, stdev"
	seven = "min, q1, mean, median, stdev, q3, max"
)

// standard returns the pipeline of the first work, with some lines replaced.
func standard(lines ...string) string {
	all := []string{`source: {topics: [bench], fields: ["value*"]}`, "window: 1s", "operations: [" + basic + "]"}
	for _, line := range lines {
		key, _, _ := strings.Cut(line, ":")
		at := slices.IndexFunc(all, func(l string) bool { return strings.HasPrefix(l, key+":") })
		if at < 0 {
			all = append(all, line)
			continue
		}
		all[at] = line
	}
	return "pipelines:\n  bench:\n    " + strings.Join(all, "\n    ") + "\n"
}

// curves returns all curves, in the order of the document. A curve is worth having only if its effect is
// larger than the difference between two runs.
func curves() []curve {
	return []curve{
		{name: "fields", title: "Fields selected, out of 30 in the record", axis: "Fields selected", log: true, points: over(fieldsPoint, 1, 3, 10, 30)},
		{name: "width", title: "Fields in the record, 3 of them selected", axis: "Fields in the record", points: over(widthPoint, 3, 10, 30, 50)},
		{name: "groups", title: "Groups, at 10 kHz", axis: "Groups", log: true, points: over(groupsPoint, 1, 10, 100, 1000)},
		{name: "samples", title: "Window length with exact quartiles, at 1 kHz", axis: "Window length", log: true, panels: []string{"cost", "speed", "memory"},
			points: quartilePoints("1s", "10s", "1m", "10m")},
		{name: "batch", title: "The producer's batch size", axis: "Records per batch", log: true, points: []point{
			{x: 1, share: 0.2, flags: []string{"--batch", "1"}, spec: standard()},
			{x: 10, flags: []string{"--batch", "10"}, spec: standard()},
			{x: 100, flags: []string{"--batch", "100"}, spec: standard()},
			{x: 1000, flags: []string{"--batch", "1000"}, spec: standard()},
		}},
		{name: sizing, title: "200 topics at 100 Hz, 20 fields, one record per batch", axis: "topics", points: []point{
			{x: 200, share: 0.2, flags: []string{"--topics", "200", "--partitions", "1", "--rate", "100", "--fields", "20", "--batch", "1"}, spec: standard()},
		}},
	}
}

// sizing is the name of the worked example, which is a single point and not a curve.
const sizing = "sizing"

func over(of func(x float64) point, xs ...float64) (all []point) {
	for _, x := range xs {
		p := of(x)
		p.x = x
		all = append(all, p)
	}
	return all
}

func fieldsPoint(n float64) point {
	return point{flags: []string{"--fields", "30"}, spec: standard("source: {topics: [bench], fields: [" + values(int(n)) + "]}")}
}

func widthPoint(n float64) point {
	return point{flags: []string{"--fields", number(n)}, spec: standard("source: {topics: [bench], fields: [" + values(3) + "]}")}
}

// values returns the names of the first n fields.
func values(n int) string {
	var names []string
	for i := range n {
		names = append(names, fmt.Sprintf("value%d", i))
	}
	return strings.Join(names, ", ")
}

func groupsPoint(n float64) point {
	return point{flags: []string{"--keys", number(n), "--rate", "10000"}, spec: standard("group_by: [salIndex]")}
}

func quartilePoints(lengths ...string) (all []point) {
	for _, length := range lengths {
		all = append(all, point{x: seconds(length), label: length, spec: standard("window: "+length, "operations: ["+seven+"]")})
	}
	return all
}

func curveNamed(name string) curve {
	all := curves()
	return all[slices.IndexFunc(all, func(c curve) bool { return c.name == name })]
}
