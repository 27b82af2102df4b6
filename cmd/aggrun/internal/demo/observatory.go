package demo

// This file has what the demo shows unless the user gives a spec: the topics of an observatory, one spec for all of
// them, and the texts around the results. Every line of these texts has to fit into 80 columns.

import (
	_ "embed"
	"fmt"
	"io"
	"strings"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/example"
	"github.com/aggrun/aggrun/spec"
)

//go:embed demo.yaml
var ownSpec string

// Spec returns the demo's own spec, in YAML, for records of a format.
func Spec(format spec.Format) string {
	if format == spec.FormatJSON {
		return strings.Replace(ownSpec, ", time:", ", format: json, time:", 1)
	}
	return ownSpec
}

// observatory returns the topics that the demo's own spec reads. The dome follows the azimuth of the mount. The
// bearing has the load on each of its pads, and the page opens with that heat map because the topic's name comes first.
func observatory(format spec.Format) []example.Topic {
	plain := format == spec.FormatJSON
	wind := example.Sensor{Unit: "m/s", Mean: 7, Swing: 2.5, Noise: 1.2}
	gusts := wind
	gusts.Unit = ""
	return []example.Topic{
		{Name: "telemetry.bearing", Plain: plain, Fields: []example.Field{
			{Path: "load" + lastElement, Sensor: example.Sensor{Unit: "kN", Mean: 48, Swing: 6, Noise: 1}},
		}},
		{Name: "telemetry.dome", Plain: plain, Fields: []example.Field{
			{Path: "fan_speed", Sensor: example.Sensor{Unit: "rpm", Mean: 900, Swing: 60, Noise: 25}},
			{Path: "azimuth", Sensor: example.Sensor{Unit: "deg", Mean: 135, Swing: 4, Noise: 0.2}},
		}},
		{Name: "telemetry.mount", Plain: plain, Fields: []example.Field{
			{Path: "azimuth", Sensor: example.Sensor{Unit: "deg", Mean: 135, Swing: 4, Noise: 0.05}},
			{Path: "elevation", Sensor: example.Sensor{Unit: "deg", Mean: 58, Swing: 2, Noise: 0.05}},
		}},
		{Name: "telemetry.weather", Plain: plain, Fields: []example.Field{
			{Path: "wind_speed", Sensor: wind},
			{Path: "temperature", Sensor: example.Sensor{Unit: "deg_C", Mean: 11, Swing: 0.3, Noise: 0.1}},
			{Path: "humidity", Sensor: example.Sensor{Unit: "%", Mean: 34, Swing: 1.5, Noise: 0.6}},
			{Path: "windy", Kind: example.Flag, Sensor: gusts},
		}},
	}
}

const introduction = `The demo writes telemetry at %v Hz to four topics on an embedded broker.
This spec summarises every number in them, without listing topics or fields:

  %s

Open %s in a browser to see the results live.
Press Ctrl-C to stop, and to see what to try next.

`

// Introduce says what the demo's own pipeline does, and where its page is.
func Introduce(w io.Writer, format spec.Format, frequency float64, url string) {
	indented := strings.ReplaceAll(strings.TrimSpace(Spec(format)), "\n", "\n  ")
	fmt.Fprintf(w, introduction, frequency, indented, url)
}

// ownConclusion ends the demo of the observatory. Its commands need neither a cluster nor a file.
const ownConclusion = `%d windows written with %d records; %d records are in open windows

Next, try one of these commands:
  aggrun help dev     learn how to start a local broker for your experiments
  aggrun help eval    learn how to run a spec on your own JSON or CSV file
  aggrun help init    learn how to generate a spec for one of your topics
`
