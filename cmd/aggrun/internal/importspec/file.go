package importspec

// This file converts aggregator_config.yaml.

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/files/specwriter"
	"github.com/aggrun/aggrun/internal/report/words"
)

// FromFile converts a file with aggregated_topics. Brokers, registries and partitions come from env.
// Errors in the file are of type spec.Errors.
func FromFile(name string, r io.Reader, env Env) (Result, error) {
	d := &document{conversion: &conversion{origin: "kafka-aggregator's " + name}, name: name}
	top, err := d.parse(r)
	if err != nil {
		return Result{}, err
	}
	d.readTopics(top)
	for _, v := range ofAggregation {
		if _, ok := env(v.name); ok {
			d.note("%s is left out, since kafka-aggregator takes topics, fields, windows and operations from the file", v.name)
		}
	}
	if err := errors.Join(d.errs.Err(), d.readCluster(env)); err != nil {
		return Result{}, err
	}
	return d.result(), nil
}

func (d *document) readTopics(top value) {
	const key = "aggregated_topics"
	if top.node == nil {
		top.fail("is empty; expected a mapping with %s", key)
		return
	}
	all := top.settings(key)
	if all == nil {
		return
	}
	if _, isSpec := all["pipelines"]; isSpec && all[key].node == nil {
		top.fail("this file is already an aggrun spec, so it does not need to be imported. Use the vet command to check it")
		return
	}
	names, sinks := map[string]bool{}, map[string]bool{}
	for _, item := range all[key].items() {
		if a, ok := readAggregation(item, sinks); ok {
			a.name = specwriter.Unique(specwriter.PipelineName(a.sink), "-", names)
			d.pipelines = append(d.pipelines, a)
		}
	}
	selects := false
	for _, a := range d.pipelines {
		for i, from := range a.sources {
			a.sources[i].secondStage, selects = sinks[from.topic], selects || len(from.fields) > 0
		}
	}
	if selects {
		d.note("the spec applies fields and map, whereas kafka-aggregator only validates them and aggregates every " +
			"numeric field under its original name. To keep that behavior, remove both settings")
	}
}

// readAggregation reads an item of aggregated_topics, and adds its name to sinks.
func readAggregation(item value, sinks map[string]bool) (a aggregation, ok bool) {
	all := item.settings("name", "filter", "window_aggregation")
	if all == nil {
		return a, false
	}
	if a.sink = parsed(all["name"], parseTopic); a.sink != "" && sinks[a.sink] {
		all["name"].fail("%s appears twice. Give each aggregated topic its own name", a.sink)
	}
	sinks[a.sink] = true
	a.readWindow(all["window_aggregation"])
	if filter := all["filter"].settings("source_topics"); filter != nil {
		a.readSources(filter["source_topics"])
	}
	return a, true
}

func (a *aggregation) readWindow(window value) {
	a.size, a.minSample, a.operations = time.Second, 2, []string{"mean"}
	all := window.settings("window_size_seconds", "window_expiration_seconds", "min_sample_size", "operations")
	if v := all["window_size_seconds"]; v.node != nil {
		if a.size = parsed(v, parseSize); a.size%time.Second != 0 {
			v.note("the window is %s, as configured, although kafka-aggregator truncates it to whole seconds", words.Duration(a.size))
		}
	}
	if v := all["window_expiration_seconds"]; v.node != nil {
		if a.grace = parsed(v, parseSeconds); a.grace == 0 {
			v.note("window_expiration_seconds %s", noExpiry)
		}
	}
	if v := all["min_sample_size"]; v.node != nil {
		a.minSample = max(parsed(v, parseCount), 1)
	}
	if v := all["operations"]; v.node != nil {
		a.operations = parsedList(v, func(name string) (string, error) { return name, checkOperation(name) })
	}
}

func (a *aggregation) readSources(list value) {
	topics, results := map[string]bool{}, map[string]bool{}
	for _, item := range list.items() {
		all := item.settings("name", "fields", "map")
		if all == nil {
			continue
		}
		from := source{topic: parsed(all["name"], parseTopic)}
		if from.topic != "" && (topics[from.topic] || from.topic == a.sink) {
			all["name"].fail("%s appears twice. List each source topic once, and do not use the aggregated topic as a source", from.topic)
		}
		topics[from.topic] = true
		if all["fields"].node != nil {
			from.fields = parsedList(all["fields"], parseField)
		}
		from.rename(item, readMap(all["map"], from.fields), results)
		a.sources = append(a.sources, from)
	}
	if len(a.sources) > 1 {
		list.note("%s gets the fields of its %d source topics, and count is the sum of their records. kafka-aggregator reads only the first, %s",
			a.sink, len(a.sources), a.sources[0].topic)
	}
}

// readMap returns the new names of fields.
func readMap(v value, fields []string) map[string]string {
	if v.node == nil {
		return nil
	}
	names, listed, all := map[string]string{}, map[string]bool{}, v.entries()
	for _, field := range fields {
		listed[field] = true
	}
	for _, field := range slices.Sorted(maps.Keys(all)) {
		if names[field] = parsed(all[field], parseField); !listed[field] {
			all[field].fail("%s is not listed in fields. Add it to fields, or remove it from map", field)
		}
	}
	return names
}

// rename gives the fields their names in results. One that is taken gets its topic before it.
func (from *source) rename(at value, wanted map[string]string, taken map[string]bool) {
	for _, field := range from.fields {
		name, renamed := wanted[field]
		if !renamed {
			name = field
		}
		if clash := name; taken[name] {
			name = specwriter.Unique(strings.ReplaceAll(specwriter.PipelineName(from.topic), "-", "_")+"_"+name, "_", taken)
			at.note("two fields would be called %s in results, so %s of %s is renamed to %s", clash, field, from.topic, name)
		}
		if taken[name] = true; name != field {
			from.renames = append(from.renames, [2]string{field, name})
		}
	}
}

func parseTopic(name string) (string, error) {
	if !topicName.MatchString(name) {
		return "", fmt.Errorf("found %q, expected a topic name (letters, digits, . _ and -)", name)
	}
	return name, nil
}

func parseField(name string) (string, error) {
	if !fieldName.MatchString(name) {
		return name, fmt.Errorf("found %q, expected the name of an Avro field (letters, digits and _)", name)
	}
	return name, nil
}
