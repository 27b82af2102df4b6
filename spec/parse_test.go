package spec

import "testing"

func TestLeadingZeros(t *testing.T) {
	for text, want := range map[string]int{"010": 10, "0010": 10, "0o10": 8} {
		t.Run(text, func(t *testing.T) {
			s := loadFiles(t, map[string]string{"a.yaml": "pipelines: {p: {source: a, window: 1s, operations: mean, small_sample: first_value, min_sample_size: " + text + "}}"}, Options{})
			equal(t, s.Pipelines[0].MinSample, want)
		})
	}
}
