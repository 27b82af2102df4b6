package supervisor_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

func TestMonthOutlastsItsRecords(t *testing.T) {
	w, _ := program.MonthWorld(t)
	w.PutTexts("meters", 0, world.Epoch.Add(time.Second), `{"c":7}`)
	if _, err := program.RunPlain(w, fmt.Sprintf(world.Monthly, ""), true); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(w.Texts("months"), "\n")
	for _, want := range []string{`"count":3`, `"sum_a":3`, `"sum_b":5`, `"sum_c":7`} {
		if strings.Count(got, want) != 1 {
			t.Errorf("%s is not once in %s", want, got)
		}
	}
}

const allTime = "pipelines: {m: {source: {topics: meters, format: json%s}, window: %s, aggregates: {total: sum(a)}, sink: totals}}"

// People write windows of a century to get a total of all time. Four times that size does not fit into an int64.
func TestCenturyOutlastsItsRecords(t *testing.T) {
	for _, c := range []string{"36500d", "{size: 106751d, grace: 30d}"} {
		text := fmt.Sprintf(allTime, "", c)
		w := world.New(t, 1, nil)
		w.Create("meters", map[string]string{"retention.ms": "172800000"})
		for i, record := range []string{`{"a":1}`, `{"a":2}`, `{"a":4}`} {
			w.PutTexts("meters", 0, world.Epoch, record)
			if _, err := program.RunPlain(w, text, i == 2); err != nil {
				t.Fatal(c, err)
			}
			if err := w.Fake.DeleteRecords("meters", 0, w.End(stream.Partition{Topic: "meters"})); err != nil {
				t.Fatal(err)
			}
		}
		if got := w.Texts("totals"); len(got) != 1 || !strings.Contains(got[0], `"total":7`) {
			t.Errorf("%v: got %s, want a total of 7", c, got)
		}
	}
}

func TestCenturiesOfUniqueNeedRetention(t *testing.T) {
	w := world.New(t, 1, nil)
	w.Create("meters", map[string]string{"retention.ms": "172800000"})
	w.PutTexts("meters", 0, world.Epoch, `{"a":1}`)
	_, err := program.RunPlain(w, fmt.Sprintf(allTime, ", unique: {by: a, within: 106751d}", "1mo"), false)
	if !strings.Contains(fmt.Sprint(err), "unique.within") {
		t.Errorf("got %v, want a refusal of the retention", err)
	}
}

func TestSkippedCenturyNamesTheFlag(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	w.PutTexts("meters", 0, world.Epoch, `{"a":1}`, `{"a":2}`)
	if err := w.Fake.DeleteRecords("meters", 0, 1); err != nil {
		t.Fatal(err)
	}
	log, err := program.RunWith(w, fmt.Sprintf(allTime, "", "36500d"), func(*kafka.Config) {})
	if err != nil || !strings.Contains(log, "skipped and never written") || !strings.Contains(log, "`--complete-from earliest`") {
		t.Errorf("got %v and the log %s", err, log)
	}
}

func TestMonthWithoutItsStateStops(t *testing.T) {
	w, stateTopic := program.MonthWorld(t)
	if _, err := kadm.NewClient(w.Client).DeleteTopic(t.Context(), stateTopic); err != nil {
		t.Fatal(err)
	}
	for sink, want := range map[string]string{"": "their snapshot is no longer in the state topic", "create: false": "Create it with one partition"} {
		if _, err := program.RunPlain(w, fmt.Sprintf(world.Monthly, sink), true); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("sink {%s}: %v, want %q", sink, err, want)
		}
	}
	w.WantTopics("[meters months]")
}

func TestShortWindowsHaveNoStateTopic(t *testing.T) {
	w := world.New(t, 1, map[string]int32{"meters": 1})
	w.PutTexts("meters", 0, world.Epoch, `{"a":1}`, `{"a":2}`, `{"a":3}`)
	if _, err := program.RunPlain(w, "pipelines: {m: {source: {topics: [meters], format: json}, window: 5m, operations: [sum], max_replay: 4, sink: {topic: sums}}}", false); err != nil {
		t.Fatal(err)
	}
	w.WantTopics("[meters sums]")
}

// A glob may match a topic that needs snapshots. Without the state topic, the others are read all the same.
func TestOnlyTopicsThatNeedSnapshotsWaitForTheStateTopic(t *testing.T) {
	w := world.New(t, 1, nil)
	for topic, retention := range map[string]string{"kept": "-1", "brief": "172800000", "months": "-1", "m-dead-letter": "-1"} {
		w.Create(topic, map[string]string{"retention.ms": retention})
	}
	w.PutTexts("kept", 0, world.Epoch, `{"a":1}`)
	w.PutTexts("brief", 0, world.Epoch, `{"a":2}`)
	_, err := program.RunPlain(w, fmt.Sprintf(world.Monthly, "create: false"), true)
	for _, want := range []string{"topic brief", "Create it with one partition", "The other topics were processed"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	if got := strings.Join(w.Texts("months"), "\n"); !strings.Contains(got, `"sum_a":1`) {
		t.Errorf("results: %s", got)
	}
}
