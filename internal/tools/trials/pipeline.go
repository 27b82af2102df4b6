//go:build unix

package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

var seven = []string{"min", "q1", "mean", "median", "stdev", "q3", "max"}

// pipeline is one spec of a trial. Two pipelines of a trial read the same topics, with
// groups and sinks of their own.
type pipeline struct {
	name       string // name of the pipeline; its group is "trial.<name>"
	source     string // name or glob of the source topics; "": all source topics of the trial
	suffix     string // suffix of the sink topics
	size       string // size of its windows; "": 1s
	rollups    []string
	operations []string
	grace      string
	idle       string
	path       string // path of the spec file
	// URLs; "": those of the stage.
	sourceRegistry, sinkRegistry string
}

// group returns the name of the consumer group.
func (p *pipeline) group() string { return groupPrefix + "." + p.name }

func (p *pipeline) sink(topic string) string { return topic + p.suffix }

// producer returns the transactional id of one of its workers.
func (p *pipeline) producer(instance string) string { return p.group() + "." + instance }

func (p *pipeline) sinks(topics []string) (sinks []string) {
	for _, topic := range topics {
		sinks = append(sinks, p.sink(topic))
	}
	return sinks
}

// write writes the spec file. Sink topics keep all records, because a real broker removes
// records by their own timestamps.
func (s *stage) write(p *pipeline) error {
	p.path = filepath.Join(s.dir, p.name+".yaml")
	window := "size: " + cmp.Or(p.size, "1s")
	if p.grace != "" {
		window += ", grace: " + p.grace
	}
	source, sink := fmt.Sprintf("%q", cmp.Or(p.source, s.pattern())), ""
	if s.format == "json" {
		source, sink = "{topics: "+source+", "+cmp.Or(s.reads, "format: json")+"}", "      format: avro\n"
	}
	text := fmt.Sprintf(`kafka:
  brokers: ["%s"]
registries:
  source: %q
  sink: %q
pipelines:
  %s:
    source: %s
    window: {%s}
    idle: %s
    operations: [%s]
    sink:
      topic: "{topic}%s"
      config: {retention.ms: "-1"}
%s`, strings.ReplaceAll(s.brokers, ",", `", "`), cmp.Or(p.sourceRegistry, s.sourceRegistry), cmp.Or(p.sinkRegistry, s.sinkRegistry),
		p.name, source, window, p.idle, strings.Join(p.operations, ", "), p.suffix, sink)
	if len(p.rollups) > 0 {
		text += "    rollups: [" + strings.Join(p.rollups, ", ") + "]\n"
	}
	return os.WriteFile(p.path, []byte(text), 0o644)
}

// worker starts a worker of the pipeline. If it has a point to fail at, it runs the build
// that can fail there.
func (s *stage) worker(p *pipeline, h *holder) (*process, error) {
	args := []string{"run", "-f", p.path, "--group", groupPrefix}
	if h.instance != "" {
		args = append(args, "--instance", h.instance)
	}
	if h.listen != "" {
		args = append(args, "--listen", h.listen, "--partition-metrics")
	}
	name := p.name + "-" + cmp.Or(h.instance, "unnamed")
	if h.point == "" {
		return s.start(name, cmp.Or(h.binary, s.binary), args...)
	}
	return s.startWith([]string{failVariable + "=" + h.point}, name, s.failing, args...)
}
