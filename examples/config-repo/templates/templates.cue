// Package templates holds the settings that all teams share, and is maintained by the operations team.
//
// A value marked with * is a default, which your pipeline can override. The other values are mandatory.
//
// Write `sink: topic: "results"` and `window: size: "1m"` in a pipeline that uses these templates. CUE
// cannot merge the short forms `sink: "results"` and `window: "1m"` with the fields that are set here.
package templates

import "github.com/aggrun/aggrun"

// #Standard sends late records to the dead-letter topic, and keeps production results for a year.
#Standard: aggrun.#Pipeline & {
	#env: "staging" | "production"

	late: "dead_letter"
	sink: {
		if #env == "production" {
			replication: 3
			config: "retention.ms": "365d"
		}
		if #env == "staging" {
			config: "retention.ms": "7d"
		}
	}
}

// #Statistics computes the minimum, mean and maximum of every field once a second by default.
#Statistics: #Standard & {
	window: size: *"1s" | string
	operations: *["min", "mean", "max"] | _
}
