// Package importspec implements `aggrun import`, which converts the configuration of kafka-aggregator to an aggrun spec.
//
// There are two forms of that configuration. The last release of kafka-aggregator, 0.2.0, is configured only through
// environment variables, which FromEnvironment converts. Later code added aggregator_config.yaml in place of the
// variables for topics, windows and operations, and FromFile converts that file. Both return a Result with a spec in
// YAML and a list of notes. Every setting either becomes a setting of the spec, or gets a note that explains why it
// does not.
//
// FormerCommand recognizes a command line of kafka-aggregator, so that aggrun can tell the user what to run instead.
package importspec

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// Result is a converted configuration.
type Result struct {
	Spec  string
	Notes []string // what has no counterpart, or works differently; Spec has them as comments
}

// conversion is the spec that a configuration stands for.
type conversion struct {
	origin     string
	brokers    []string
	registries [][2]string // name and URL
	partitions int
	pipelines  []aggregation
	notes      []string
}

// aggregation is one pipeline.
type aggregation struct {
	name, sink  string
	sources     []source
	size, grace time.Duration // a grace of 0 is aggrun's default
	minSample   int
	operations  []string
}

type source struct {
	topic, regex          string
	excludedTopics        []string
	fields, excludeFields []string
	renames               [][2]string
	secondStage           bool // the topic holds results
}

func (c *conversion) note(format string, args ...any) {
	c.notes = append(c.notes, words.Escaped(fmt.Sprintf(format, args...)))
}

func (c *conversion) result() Result {
	var s specwriter.Spec
	s.Comment("Converted from %s by aggrun import.", c.origin)
	s.Comment("To keep writing to the same topics, stop kafka-aggregator, and start aggrun once with --resume-from-sink.")
	for _, note := range c.notes {
		s.Comment("Note: %s.", note)
	}
	if len(c.brokers) > 0 {
		s.In("kafka", func() { s.SetList("brokers", c.brokers) })
	}
	if len(c.registries) > 0 {
		s.SetMap("registries", c.registries)
	}
	s.In("pipelines", func() {
		for _, a := range c.pipelines {
			s.In(a.name, func() { a.write(&s, c.partitions) })
		}
	})
	return Result{s.String(), c.notes}
}

func (a aggregation) write(s *specwriter.Spec, partitions int) {
	if len(a.sources) == 1 {
		s.In("source", func() { a.sources[0].write(s) })
	} else {
		s.In("sources", func() {
			for _, from := range a.sources {
				s.Item(func() { from.write(s) })
			}
		})
	}
	window := words.Duration(a.size)
	if a.grace > 0 {
		window = fmt.Sprintf("{size: %s, grace: %s}", window, words.Duration(a.grace))
	}
	s.Set("window", window)
	s.SetList("operations", a.operations)
	s.Set("min_sample_size", strconv.Itoa(a.minSample))
	if a.minSample > 1 {
		s.Set("small_sample", "first_value")
	}
	s.In("sink", func() {
		s.Set("topic", specwriter.Scalar(a.sink))
		if partitions > 0 {
			s.Set("partitions", strconv.Itoa(partitions))
		}
		s.Set("nulls", "nan  # plain doubles, as in the schemas of kafka-aggregator")
	})
}

func (from source) write(s *specwriter.Spec) {
	if from.regex != "" {
		s.Set("regex", specwriter.Scalar(from.regex))
	} else {
		s.Set("topics", specwriter.Scalar(from.topic))
	}
	if from.secondStage {
		s.Set("registry", "sink")
	}
	for _, list := range []struct {
		key    string
		values []string
	}{{"exclude", from.excludedTopics}, {"fields", from.fields}, {"exclude_fields", from.excludeFields}} {
		if len(list.values) > 0 {
			s.SetList(list.key, list.values)
		}
	}
	if len(from.renames) > 0 {
		s.SetMap("map", from.renames)
	}
}

// operations are those of kafka-aggregator, in the order of its default.
var operations = []string{"min", "q1", "mean", "median", "stdev", "q3", "max"}

func checkOperation(name string) error {
	if slices.Contains(operations, name) {
		return nil
	}
	return fmt.Errorf("kafka-aggregator has no operation %q%s; it supports %s", name, planner.DidYouMean(name, operations), strings.Join(operations, ", "))
}

// maxSeconds is far above any window, and within what a duration holds.
const maxSeconds = 1e9

// parseSeconds reads a number of seconds, which is not negative.
func parseSeconds(text string) (time.Duration, error) {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || !(n >= 0 && n <= maxSeconds) {
		return 0, fmt.Errorf("found %q, expected a number of seconds, such as 10", text)
	}
	return time.Duration(math.Round(n*1e6)) * time.Microsecond, nil
}

func parseSize(text string) (time.Duration, error) {
	d, err := parseSeconds(text)
	if err == nil && d == 0 {
		err = fmt.Errorf("found %q, expected more than 0 seconds", text)
	}
	return d, err
}

// parseCount reads a whole number that is not negative.
func parseCount(text string) (int, error) {
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || !(n >= 0 && n <= math.MaxInt32) || n != math.Trunc(n) {
		return 0, fmt.Errorf("found %q, expected a whole number, such as 2", text)
	}
	return int(n), nil
}

// noExpiry explains why an expiration of 0 does not become a grace of 0.
const noExpiry = "is 0, but Faust looks for expired windows only every 30 s, so late records could still count. The spec has the default grace"

// distinct returns the values without repetitions, in their order.
func distinct(values []string) (kept []string) {
	seen := map[string]bool{}
	for _, v := range values {
		if !seen[v] {
			seen[v], kept = true, append(kept, v)
		}
	}
	return kept
}
