package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each of these tests continues a small pipeline whose outcome depends on one stored format that the larger recordings
// do not rely on. It has its own folder in testdata/released/features, with a file from each release since that format
// was introduced. The pipeline is always called p. It reads records of April 2024 from topic a, and writes to topic out.

// featureOutputs are the topics that pipeline p may write.
var featureOutputs = []string{"out", "out-updates", "p-dead-letter", "aggrun-state.group.p"}

// forTwoDays is a retention.ms under which a month needs snapshots.
const forTwoDays = "172800000"

// feature is a pipeline that a release begins, and that later versions finish.
type feature struct {
	folder    string
	retention string       // of topic a
	begin     func(*stage) // runs only when a release is recorded
}

func (f feature) stage(t *testing.T) *stage {
	t.Helper()
	s := stageIn(t, folderWithSources(t, map[string]string{"a": f.retention}))
	for _, topic := range featureOutputs {
		s.CreateTopic(t, topic, 1)
	}
	return s
}

// finish runs each of the endings on its own copy of each recording. With -record, it adds a recording first.
func (f feature) finish(t *testing.T, endings map[string]func(*stage)) {
	t.Helper()
	record := func(file string) {
		s := f.stage(t)
		f.begin(s)
		s.save(file, append([]string{"a"}, featureOutputs...), []string{"group.p"})
	}
	for _, file := range recordings(t, "features/"+f.folder, record) {
		for name, ending := range endings {
			t.Run(filepath.Base(file)+" "+name, func(t *testing.T) {
				s := f.stage(t)
				s.load(file)
				ending(s)
			})
		}
	}
}

// noonInApril returns 12:00 UTC on a day of April 2024.
func noonInApril(day int) time.Time { return time.Date(2024, 4, day, 12, 0, 0, 0, time.UTC) }

// writeUsage writes a record of 10 kWh for each day from first to last.
func (s *stage) writeUsage(first, last int) {
	s.t.Helper()
	for day := first; day <= last; day++ {
		s.produce(&kgo.Record{Topic: "a", Timestamp: noonInApril(day), Value: []byte(`{"plan": "home", "kwh": 10}`)})
	}
}

// The release has read 15 days at a price of 2. Only the hashes in its checkpoint can tell whether a new row of the table
// applies to those days.
func TestReleasedLookupTables(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, lookup: {tariff: {file: tariffs.csv, key: plan, since: valid_from}}}
    window: 1mo
    aggregates: {cost: sum(kwh * tariff.price)}
    sink: {topic: out, format: json}
`
	specWith := func(s *stage, newRow string) string {
		path := s.spec(pipelines)
		table := "plan,valid_from,price\nhome,2024-01-01,2\n" + newRow
		if err := os.WriteFile(filepath.Join(filepath.Dir(path), "tariffs.csv"), []byte(table), 0o600); err != nil {
			s.t.Fatal(err)
		}
		return path
	}
	begin := func(s *stage) {
		s.writeUsage(1, 15)
		s.must("run", "-f", specWith(s, ""), "--until-end")
	}
	finishMonth := func(s *stage, newRow string, wantCost int, wantWarning bool) {
		s.writeUsage(16, 30)
		log := s.must("run", "-f", specWith(s, newRow), "--until-end", "--close-open").stderr
		s.wantValues("out", fmt.Sprintf("cost:%d count:30", wantCost))
		if warned := strings.Contains(log, "windows-old-table"); warned != wantWarning {
			s.t.Errorf("the log has windows-old-table: %v, want %v\n%s", warned, wantWarning, log)
		}
	}
	feature{"tables", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the same table": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "", 30*20, false)
		},
		"a future price": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "home,2024-04-21,3\n", 20*20+10*30, false)
		},
		"a backdated price": func(s *stage) {
			finishMonth(s, "home,2024-04-11,3\n", 10*20+20*30, false)
		},
		"a backdated price for expired records": func(s *stage) {
			s.removeCommitted("group.p")
			finishMonth(s, "home,2024-04-11,3\n", 15*20+15*30, true)
		},
	})
}

// The release has changed where after writing 1 and 2 April. The basis in its checkpoint says that these days must not be
// revised with the new spec, whereas the later ones may be.
func TestReleasedBasis(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, where: kwh > %d}
    window: 1d
    aggregates: {total: sum(kwh)}
    updates: {revise: 36500d}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		s.must("run", "-f", s.spec(fmt.Sprintf(pipelines, 0)), "--until-end")
		s.writeUsage(4, 6)
		s.must("run", "-f", s.spec(fmt.Sprintf(pipelines, 1)), "--until-end")
	}
	feature{"basis", forEver, begin}.finish(t, map[string]func(*stage){
		"late records": func(s *stage) {
			s.writeUsage(1, 5)
			s.mustDropLateRecords("run", "-f", s.spec(fmt.Sprintf(pipelines, 1)), "--until-end")
			var revisedDays []int
			for _, r := range s.records("out-updates") {
				if s.stateFields(s.SinkRegistry, r)["window_status"] == "revised" {
					revisedDays = append(revisedDays, r.Timestamp.UTC().Day())
				}
			}
			slices.Sort(revisedDays)
			if want := []int{3, 4, 5}; !slices.Equal(revisedDays, want) {
				s.t.Errorf("the days %v were revised, want %v", revisedDays, want)
			}
		},
	})
}

// The release has lost its offsets and resumed from the sink, so it skips the records of 1 and 2 April. Its checkpoint
// says that these days are written, which makes a new record for one of them late instead of skipped.
func TestReleasedWrittenWindows(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1d
    aggregates: {total: sum(kwh)}
    late: dead_letter
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 3)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
		deleted, err := s.admin.DeleteGroup(s.context(), "group.p")
		if err != nil || deleted.Err != nil {
			s.t.Fatal(err, deleted.Err)
		}
		s.must("run", "-f", s.spec(pipelines), "--until-end", "--resume-from-sink")
	}
	feature{"written", forEver, begin}.finish(t, map[string]func(*stage){
		"a late record": func(s *stage) {
			s.writeUsage(2, 3)
			s.mustDropLateRecords("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			s.wantValues("out", "count:1 total:10; count:1 total:10; count:2 total:20")
			if n := len(s.records("p-dead-letter")); n != 1 {
				s.t.Errorf("%d dead letters, want one for the late record", n)
			}
		},
	})
}

// The release has counted a straggler, which is a record that was more than unique.within behind its partition. After
// the records are deleted, only the stragglers in the snapshot can tell that it is sent again.
func TestReleasedStragglers(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, unique: {by: [plan, $time], within: 1h}}
    window: 1mo
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		// Deduplication only advances its time after a complete block of 64 offsets, so the days are sent five times.
		for range 5 {
			s.writeUsage(3, 15)
		}
		s.writeUsage(2, 2)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
	}
	feature{"stragglers", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"a retry": func(s *stage) {
			s.removeCommitted("group.p")
			s.writeUsage(1, 2) // a new straggler, and the retry
			s.writeUsage(16, 30)
			s.must("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			s.wantValues("out", "count:30 total:300")
		},
	})
}

// The release has read 15 days of two OTLP delta sums, whose points have the value 7 and no start time. Unless the snapshot
// marks them as deltas, they look like cumulative counters that have not grown. One sum has many points and the other
// has few, because a snapshot stores these in different forms.
func TestReleasedDeltaPoints(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: otlp}
    window: 1mo
    aggregates: {requests: increase(value)}
    sink: {topic: out, format: json}
`
	const batch = `{"resourceMetrics": [{"scopeMetrics": [{"metrics": [{"name": %q, "sum": ` +
		`{"aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [{"timeUnixNano": "%d", "asInt": "7"}]}}]}]}]}`
	point := func(name string, at time.Time) *kgo.Record {
		return &kgo.Record{Topic: "a", Timestamp: at, Value: fmt.Appendf(nil, batch, name, at.UnixNano())}
	}
	writePoints := func(s *stage, first, last int) {
		var all []*kgo.Record
		for day := first; day <= last; day++ {
			all = append(all, point("few", noonInApril(day)))
			for hour := range 6 {
				all = append(all, point("many", noonInApril(day).Add(time.Duration(hour)*time.Hour)))
			}
		}
		s.produce(all...)
	}
	begin := func(s *stage) {
		writePoints(s, 1, 15)
		s.must("run", "-f", s.spec(pipelines), "--until-end")
	}
	feature{"deltas", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the rest of the month": func(s *stage) {
			s.removeCommitted("group.p")
			writePoints(s, 16, 30)
			s.must("run", "-f", s.spec(pipelines), "--until-end", "--close-open")
			var got []string
			for _, r := range s.records("out") {
				fields := s.stateFields(s.SinkRegistry, r)
				got = append(got, fmt.Sprint(fields["name"], " ", fields["requests"]))
			}
			slices.Sort(got)
			if want := []string{"few 210", "many 1260"}; !slices.Equal(got, want) {
				s.t.Errorf("the sums are %q, want %q", got, want)
			}
		},
	})
}

// wantTotals compares the field total and the warnings of all results in a sink, as in "10; 20 bad-records".
func (s *stage) wantTotals(sink, want string) {
	s.t.Helper()
	var totals []string
	for _, r := range s.records(sink) {
		totals = append(totals, s.totalAndWarnings(r, "total"))
	}
	if got := strings.Join(totals, "; "); got != want {
		s.t.Errorf("%s has the totals %q, want %q", sink, got, want)
	}
}

// The release has read 15 days on brokers that allow little metadata. The places of the snapshots of all three window
// sizes are therefore in a checkpoint that is compressed as a whole.
func TestReleasedPackedCheckpoint(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1mo
    rollups: [3mo, 6mo]
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.refuseUnpackedCheckpoints()
		s.writeUsage(1, 15)
		s.catchUp(s.spec(pipelines))
	}
	feature{"packed", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"the rest of the month": func(s *stage) {
			offsets, err := s.admin.FetchOffsets(s.context(), "group.p")
			if err != nil {
				s.t.Fatal(err)
			}
			metadata := offsets["a"][0].Metadata
			if !isPacked(metadata) {
				s.t.Errorf("the checkpoint %q is not packed", metadata)
			}
			s.removeCommitted("group.p")
			s.writeUsage(16, 30)
			s.catchUp(s.spec(pipelines), "--close-open")
			for _, sink := range []string{"out", "out-3mo", "out-6mo"} {
				s.wantTotals(sink, "300")
			}
		},
	})
}

// refuseUnpackedCheckpoints makes the broker refuse a commit as too long unless the checkpoint of partition 0 is packed.
// A limit in bytes would have to be adjusted whenever checkpoints grow.
func (s *stage) refuseUnpackedCheckpoints() {
	fake := s.Embedded.Fake()
	fake.ControlKey(int16(kmsg.TxnOffsetCommit), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		source := request.(*kmsg.TxnOffsetCommitRequest).Topics[0]
		refusal := kmsg.TxnOffsetCommitResponseTopic{Topic: source.Topic, TopicID: source.TopicID}
		isTooLong := false
		for _, p := range source.Partitions {
			if p.Partition == 0 {
				isTooLong = !isPacked(*p.Metadata)
			}
			refusal.Partitions = append(refusal.Partitions,
				kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.OffsetMetadataTooLarge.Code})
		}
		response := request.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		response.Topics = append(response.Topics, refusal)
		return response, nil, isTooLong
	})
}

// The release has rejected a record of 10 April. After the records are deleted, only the warnings in the checkpoint say
// that April may be incomplete, and that May is not affected.
func TestReleasedWarnings(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1mo
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	begin := func(s *stage) {
		s.writeUsage(1, 10)
		s.produce(&kgo.Record{Topic: "a", Timestamp: noonInApril(10), Value: []byte("no JSON")})
		s.writeUsage(11, 15)
		s.catchUp(s.spec(pipelines))
	}
	feature{"warnings", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"until 2 May": func(s *stage) {
			s.wantCheckpoint("group.p", "windows with warnings", hasWarnedWindows)
			s.removeCommitted("group.p")
			s.writeUsage(16, 32)
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantTotals("out", "300 bad-records; 20")
		},
	})
}

// A meter grows by 10 a day, but its readings are 100,000 too high from 4 to 7 April. The release has refused that leap,
// and has written the days up to 6 April. The return on 8 April counts the growth of both 4 and 8 April, but only if the
// series state has the size of the leap.
func TestReleasedCounterLeap(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1d
    aggregates: {total: "increase(kwh, 0.001)"}
    sink: {topic: out, format: json}
`
	writeReadings := func(s *stage, firstDay int, readings ...int) {
		for i, kwh := range readings {
			s.produce(&kgo.Record{Topic: "a", Timestamp: noonInApril(firstDay + i), Value: fmt.Appendf(nil, `{"kwh": %d}`, kwh)})
		}
	}
	begin := func(s *stage) {
		writeReadings(s, 1, 5000, 5010, 5020, 105030, 105040, 105050, 105060)
		s.catchUp(s.spec(pipelines))
	}
	feature{"leaps", forEver, begin}.finish(t, map[string]func(*stage){
		"the return": func(s *stage) {
			const leapOfFirstColumn = "\xffl\x01"
			s.wantInState("the leap", binary.LittleEndian.AppendUint64([]byte(leapOfFirstColumn), math.Float64bits(105030-5020)))
			s.removeBefore("a", 6)
			writeReadings(s, 8, 5070, 5080)
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantTotals("out", "0; 10; 10; 0; 10; 10; 10; 20; 10")
		},
	})
}

// The release has counted a record of midnight that arrived at noon. Its retry comes 30 hours after its event time, which
// is more than unique.within. It is recognised only if the snapshot says that the record arrived 18 hours ago.
func TestReleasedArrivals(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json, unique: {by: [plan, $time], within: 1d}}
    window: 1mo
    aggregates: {total: sum(kwh)}
    sink: {topic: out, format: json}
`
	const block = 64 // Deduplication advances its time only after this many offsets.
	send := func(s *stage, at time.Time, copies int) {
		var all []*kgo.Record
		for range copies {
			all = append(all, &kgo.Record{Topic: "a", Timestamp: at, Value: []byte(`{"plan": "home", "kwh": 10}`)})
		}
		s.produce(all...)
	}
	begin := func(s *stage) {
		send(s, aprilAt(10, 12), block)
		send(s, aprilAt(10, 0), 1)
		s.catchUp(s.spec(pipelines))
	}
	feature{"arrivals", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"a retry": func(s *stage) {
			s.wantCheckpoint("group.p", "deduplication state of version 3", hasUniqueVersion3)
			s.removeCommitted("group.p")
			send(s, aprilAt(11, 6), block)
			send(s, aprilAt(10, 0), 1)
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantTotals("out", "30")
		},
	})
}

// The release has collected strings and numbers from three records, which are then deleted. Later values have to find
// their places among those in the snapshot, by time in the list and by value in the set.
func TestReleasedLists(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: json}
    window: 1mo
    aggregates: {pages: "collect_list(page, 4)", codes: "collect_set(code, 4)"}
    sink: {topic: out, format: json}
`
	visit := func(day int, value string) *kgo.Record {
		return &kgo.Record{Topic: "a", Timestamp: noonInApril(day), Value: []byte(value)}
	}
	begin := func(s *stage) {
		s.produce(
			visit(2, `{"page": "home", "code": 500}`),
			visit(8, `{"page": 7, "code": "gone"}`),
			visit(15, `{"page": "cart", "code": 200}`))
		s.catchUp(s.spec(pipelines))
	}
	feature{"lists", forTwoDays, begin}.finish(t, map[string]func(*stage){
		"further values": func(s *stage) {
			const stringOfFourBytes = "\x02\x04"
			s.wantInState("the list", append(binary.AppendVarint(nil, noonInApril(2).UnixNano()), stringOfFourBytes+"home"...))
			s.wantInState("the set", []byte(stringOfFourBytes+"gone"))
			s.removeCommitted("group.p")
			s.produce(visit(5, `{"page": "help", "code": 404}`), visit(20, `{"page": "exit", "code": 200}`))
			s.catchUp(s.spec(pipelines), "--close-open")
			s.wantValues("out", "codes:[200 404 500 gone] count:5 pages:[home help 7 cart]")
		},
	})
}
