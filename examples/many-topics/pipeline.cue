// These pipelines share a template. CUE merges _statistics into each of them, and
// reports an error if their settings conflict.
pipelines: {
	mount: _statistics & {
		description: "one-second statistics of the mount's axes"
		source: {
			topics: ["mount-*"]
			exclude: ["mount-test*"]
			fields: ["value[0-3]"]
			map: {value0: "azimuth", value1: "elevation"}
		}
		window: "1s"
		operations: ["min", "mean", "stdev", "max"]
	}
	dome: _statistics & {
		description: "ten-second statistics of the dome"
		source: {
			topics: ["dome"]
			exclude_fields: ["value9"]
		}
		window: "10s"
		operations: ["median", "q1", "q3", "count"]
		min_sample_size: 2
		small_sample:    "null" // Write null if there are too few values.
	}
}

_statistics: {
	late: "dead_letter" // Send late records to the dead-letter topic.
	sink: {
		partitions: 4
		config: {"retention.ms": "31536000000", "compression.type": "zstd"} // Keep results for a year.
		namespace: "org.example.telemetry"
		...
	}
	...
}
