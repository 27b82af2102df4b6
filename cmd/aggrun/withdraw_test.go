package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// sitesInTwoStages adds up the hours of each site to a day. It takes further fields of the first stage.
const sitesInTwoStages = `
pipelines:
  MY-hours:
    source: {topics: MY-readings, format: json, lookup: {meter: {file: meters.csv, key: device}}}
    group_by: meter.site
    window: 1h
    aggregates: {kwh: sum(kwh)}
    sink: {topic: MY-hours, format: avro, partitions: 3, config: {retention.ms: -1}}
    %s
  MY-days:
    source: {topics: MY-hours, registry: sink}
    window: 1d
    aggregates: {kwh: sum(kwh)}
    sink: {topic: MY-days, format: json, config: {retention.ms: -1}}
`

// wantLatestSum compares the number and the sum of the results that tail --latest prints for a topic.
func (s *stage) wantLatestSum(topic string, wantResults int, wantSum float64) {
	s.t.Helper()
	printed := s.must("tail", s.Prefix+topic, "--since", "earliest", "--latest", "--format", "json").stdout
	results, sum := 0, 0.0
	for line := range strings.Lines(printed) {
		var result struct{ KWh float64 }
		if err := json.Unmarshal([]byte(line), &result); err != nil {
			s.t.Fatal(err)
		}
		results++
		sum += result.KWh
	}
	if results != wantResults || sum != wantSum {
		s.t.Errorf("%s has %d results with %v, want %d with %v:\n%s", topic, results, sum, wantResults, wantSum, printed)
	}
}

func (s *stage) wantPrinted(o outcome, phrases ...string) {
	s.t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(o.stdout+o.stderr, strings.ReplaceAll(phrase, "MY-", s.Prefix)) {
			s.t.Errorf("the output lacks %q:\n%s%s", phrase, o.stdout, o.stderr)
		}
	}
}

func TestEndToEndWithdrawInTwoStages(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "readings", 1)
	day := time.Now().UTC().Truncate(oneDay).Add(-2 * oneDay)
	var readings []*kgo.Record
	for hour := range 24 {
		for device, kwh := range map[string]int{"m1": 4, "m2": 10, "m3": 6} {
			readings = append(readings, &kgo.Record{
				Topic:     s.Prefix + "readings",
				Timestamp: day.Add(time.Duration(hour) * time.Hour),
				Value:     fmt.Appendf(nil, `{"device":%q,"kwh":%d}`, device, kwh),
			})
		}
	}
	s.produce(readings...)

	tables := billTables{sites: map[string]string{"m1": "A", "m3": "B"}}
	s.must("run", "--until-end", "--close-open", "-f", s.specWith(fmt.Sprintf(sitesInTwoStages, ""), tables))
	s.wantLatestSum("days", 1, 480)
	wantWarningsOfDay := func(want string) {
		t.Helper()
		versions := s.records(s.Prefix + "days")
		if got := headers(versions[len(versions)-1])["aggrun-warnings"]; got != want {
			t.Errorf("the day has the warnings %q, want %q", got, want)
		}
	}
	wantWarningsOfDay("lookup-misses")

	backfill := func(path string, flags ...string) outcome {
		t.Helper()
		args := []string{"backfill", "-f", path, "--from", "earliest", "--to", "latest", "--overwrite"}
		return s.must(append(args, flags...)...)
	}
	wantNothingWritten := func(path string) {
		t.Helper()
		count := func() int { return len(s.records(s.Prefix+"hours")) + len(s.records(s.Prefix+"days")) }
		before := count()
		if o := backfill(path, "--withdraw"); count() != before {
			t.Errorf("a second backfill has written something:\n%s", o.stdout)
		}
	}

	// The missing meter is added. Its records are now in the hours of site A, and still in those without a site.
	tables.sites["m2"] = "A"
	edited := s.specWith(fmt.Sprintf(sitesInTwoStages, ""), tables)
	s.wantPrinted(backfill(edited), "an earlier stage has leftover results", "--withdraw", "0 results written to MY-days")
	s.wantLatestSum("hours", 72, 720)
	s.wantLatestSum("days", 1, 480)
	wantWarningsOfDay("lookup-misses")

	s.wantPrinted(backfill(edited, "--withdraw"), "MY-hours: 24 leftover results withdrawn", "1 result written to MY-days")
	s.wantLatestSum("hours", 48, 480)
	s.wantLatestSum("days", 1, 480)
	wantWarningsOfDay("")
	wantNothingWritten(edited)

	ranked := s.specWith(fmt.Sprintf(sitesInTwoStages, "top: {n: 1, by: kwh}"), tables)
	s.wantPrinted(backfill(ranked, "--withdraw"), "MY-hours: 24 leftover results withdrawn")
	s.wantLatestSum("hours", 24, 336)
	s.wantLatestSum("days", 1, 336)
	wantNothingWritten(ranked)

	// The sink of the hours now ends in tombstones, which no command may take for results or for foreign records.
	lastHour := day.Add(23*time.Hour).Format(time.RFC3339) + "/" + day.Add(oneDay).Format(time.RFC3339)
	s.wantPrinted(s.must("tail", s.Prefix+"hours"), `withdraws ["B"] of `+lastHour)
	s.wantPrinted(s.must("tail", s.Prefix+"hours", "--format", "json"), `"$tombstone":true,"$withdrawn":"`+lastHour)
	csv := s.must("tail", s.Prefix+"hours", "-n", "100", "--latest", "--format", "csv").stdout
	if strings.Count(csv, "\n") != 25 {
		t.Errorf("want a heading and 24 rows:\n%s", csv)
	}
	s.must("plan", "--strict", "--allow", "values-changed", "-f", ranked)
	s.wantPrinted(s.must("reset", "-f", ranked, "--pipeline", s.Prefix+"hours,"+s.Prefix+"days"), "delete, with 192 records")
}
