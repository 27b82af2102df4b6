package audit_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/commandtest"
)

// This file has the pipeline that the tests on a broker share. commands_test.go runs audits and backfills of it, and
// expect_test.go checks their reports.

// auditStage has a pipeline that adds up x for each group and day. Its source has a record of each group in every hour
// from 1 December 2025 to noon on the 5th. So four days can close, with a total of 24 for group a and 240 for group b.
type auditStage struct {
	*commandtest.Stage
	name     string
	settings map[string]string
	others   string // further pipelines
	meters   meterTable
	paths    map[string]string // of the specs that have been written, by their contents

	sourceRegistry  string // replaces that of the cluster, unless it is ""
	hasDefaultGrace bool   // Otherwise withShortGrace applies.
}

// meterTable is the lookup table meters.csv.
type meterTable struct {
	sites  map[string]string // by device
	remark string            // in a column that no spec uses
}

// datedMeters looks a device up in that table by the time of its record.
const datedMeters = "{file: meters.csv, key: {device: g}, since: since}"

// fourDays are the flags for the days that can close.
const fourDays = "--from 2025-12-01 --to 2025-12-05"

func december(day, hour int) time.Time { return time.Date(2025, 12, day, hour, 0, 0, 0, time.UTC) }

// playAudits runs each case on a stage of its own.
func playAudits(t *testing.T, cases map[string]func(*auditStage)) {
	t.Parallel()
	for name, play := range cases {
		t.Run(name, func(t *testing.T) {
			s := &auditStage{Stage: commandtest.New(t), name: "p", settings: map[string]string{}, paths: map[string]string{}}
			s.set(auditedSource(""), auditedSink(""), "window: 1d", "idle: off", "group_by: g", "aggregates: {total: sum(x)}")
			s.CreateTopic(t, "in", 1)
			s.fillHours(december(1, 0), december(5, 12))
			play(s)
		})
	}
}

func auditedSource(more string) string {
	return "source: {topics: MY-in, format: json, time: {field: t, unit: s}, " + more + "}"
}

func auditedSink(more string) string {
	return "sink: {topic: 'MY-{size}', partitions: 1, config: {retention.ms: -1}, " + more + "}"
}

// set adds lines to the pipeline, or replaces those with the same keys.
func (s *auditStage) set(lines ...string) {
	for _, line := range lines {
		key, _, _ := strings.Cut(line, ":")
		s.settings[key] = "    " + line + "\n"
	}
}

// path returns a file with the present spec, beside which is the lookup table.
func (s *auditStage) path() string {
	s.T.Helper()
	text := "pipelines:\n  MY-" + s.name + ":\n" + strings.Join(slices.Sorted(maps.Values(s.settings)), "") + s.others
	if !s.hasDefaultGrace {
		text = withShortGrace(text)
	}
	rows := "device,since,site,factor,remark\n"
	for _, device := range slices.Sorted(maps.Keys(s.meters.sites)) {
		rows += fmt.Sprintf("%s,,%s,1,%s\n", device, s.meters.sites[device], s.meters.remark)
	}
	if s.paths[text+rows] == "" {
		path := s.Spec(text)
		s.Must(os.WriteFile(filepath.Join(filepath.Dir(path), "meters.csv"), []byte(rows), 0o600))
		s.paths[text+rows] = path
	}
	return s.paths[text+rows]
}

var windowOfSize = regexp.MustCompile(`window: (\w+)`)

// withShortGrace gives a grace period to the windows of a spec that have none. The tests need late records, and without a
// grace period a run with --until-end would count them or fail.
func withShortGrace(text string) string {
	var changed strings.Builder
	for line := range strings.Lines(text) {
		if !strings.Contains(line, "grace:") {
			line = windowOfSize.ReplaceAllString(line, "window: {size: $1}")
			line = strings.ReplaceAll(line, "window: {", "window: {grace: 1s, ")
		}
		changed.WriteString(line)
	}
	return changed.String()
}

// withoutFirstStage returns the flag for a spec that has only the further pipelines.
func (s *auditStage) withoutFirstStage() string {
	return "-f " + s.Spec("pipelines:\n"+withShortGrace(s.others)) + " "
}

// event returns a source record. Its field t can also serve as a counter, and as an id within the group.
func (s *auditStage) event(at time.Time, group string, x int) *kgo.Record {
	return &kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: fmt.Appendf(nil, `{"t":%d,"g":%q,"x":%d}`, at.Unix(), group, x)}
}

func (s *auditStage) fillHours(from, to time.Time) {
	var all []*kgo.Record
	for at := from; at.Before(to); at = at.Add(time.Hour) {
		all = append(all, s.event(at, "a", 1), s.event(at, "b", 10))
	}
	s.Produce(all...)
}

// add writes a record that adds 100 to a group at 12:30.
func (s *auditStage) add(day int, group string) {
	s.Produce(s.event(december(day, 12).Add(30*time.Minute), group, 100))
}

// addBad writes a source record, and returns its position.
func (s *auditStage) addBad(at time.Time, value string) string {
	r := &kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: []byte(value)}
	s.Produce(r)
	return fmt.Sprintf("MY-in/0/%d", r.Offset)
}

// falsify writes the last result of group a on 2 December again, with the same headers and an edit in its value.
func (s *auditStage) falsify(topic, old, edited string) {
	s.T.Helper()
	for _, r := range slices.Backward(s.Records(s.Prefix + topic)) {
		if string(r.Key) == `["a"]` && r.Timestamp.Equal(december(2, 12)) && strings.Contains(string(r.Value), old) {
			value := strings.Replace(string(r.Value), old, edited, 1)
			s.Produce(&kgo.Record{Topic: r.Topic, Key: r.Key, Value: []byte(value), Headers: r.Headers, Timestamp: r.Timestamp})
			return
		}
	}
	s.T.Fatalf("%s has no such result with %s", topic, old)
}

// removeOlderThan removes the records of each partition that precede its first one from a time on.
func (s *auditStage) removeOlderThan(topic string, at time.Time) {
	s.T.Helper()
	firstKept := kadm.Offsets{}
	for _, r := range s.Records(topic) {
		_, isFound := firstKept.Lookup(topic, r.Partition)
		if !isFound && !r.Timestamp.Before(at) {
			firstKept.AddOffset(topic, r.Partition, r.Offset, -1)
		}
	}
	s.Remove(firstKept)
}

// latestTotals returns the totals of the latest versions of the results in a topic, which has to be in JSON.
func (s *auditStage) latestTotals(topic string) []float64 {
	s.T.Helper()
	totals := map[stream.ResultID]float64{}
	for _, r := range s.Records(s.Prefix + topic) {
		if r.Value == nil {
			delete(totals, cluster.ResultIDOf(r))
			continue
		}
		var result struct{ Total float64 }
		s.Must(json.Unmarshal(r.Value, &result))
		totals[cluster.ResultIDOf(r)] = result.Total
	}
	return slices.Sorted(maps.Values(totals))
}

// inventory lists the end offsets, the committed offsets and the schemas that belong to the test.
func (s *auditStage) inventory() string {
	s.T.Helper()
	ctx := s.Context()
	isForeign := func(name string) bool { return !strings.HasPrefix(name, s.Prefix) }
	registry := s.Registry(s.SinkRegistry)
	ends, errOfEnds := s.Admin.ListEndOffsets(ctx, slices.DeleteFunc(s.Topics(), isForeign)...)
	groups, errOfGroups := s.Admin.ListGroups(ctx)
	subjects, errOfSubjects := registry.Subjects(ctx)
	s.Must(errors.Join(errOfEnds, errOfGroups, errOfSubjects))

	var lines []string
	ends.Each(func(o kadm.ListedOffset) { lines = append(lines, fmt.Sprint(o.Topic, " ", o.Partition, " ", o.Offset)) })
	for _, group := range slices.DeleteFunc(groups.Groups(), isForeign) {
		offsets, err := s.Admin.FetchOffsets(ctx, group)
		s.Must(err)
		lines = append(lines, fmt.Sprint(group, offsets.Sorted()))
	}
	for _, subject := range slices.DeleteFunc(subjects, isForeign) {
		versions, err := registry.SubjectVersions(ctx, subject)
		s.Must(err)
		lines = append(lines, fmt.Sprint(subject, versions))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
