package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file records the state that TestReleasedUpdates continues.
//
// Meters and tills a and b each have a partition, and send a record in the morning and one in the afternoon, from
// 31 January to the end of February. So February's counters begin with a sample of January. Days are numbered as
// in February, in which 31 January is day 0.

// The times of day of the records.
const (
	morning   = 6 * time.Hour
	noon      = 12 * time.Hour // of late records
	afternoon = 18 * time.Hour
)

// recordUpdates runs updatesPipelines over half of February, and stores the state with the records of the whole month.
func recordUpdates(t *testing.T, file string) {
	t.Helper()
	s := updatesStage(t)
	path := s.spec(updatesPipelines)
	upgrade := onFebruary(15).Add(noon)

	s.produce(regularRecords(onFebruary(0), onFebruary(11))...)
	s.must("run", "-f", path, "--only", "energy,sales", "--until-end")

	// The release itself revises 9 February, and a backfill repairs that day in the sink.
	s.produce(tillRecord("a", onFebruary(9).Add(noon)))
	s.produce(meterRecord("b", onFebruary(10).Add(morning))) // a duplicate
	s.produce(regularRecords(onFebruary(11), upgrade)...)
	s.must("run", "-f", path, "--until-end")
	s.must(slices.Concat(backfillOfSales, []string{"-f", path})...)

	// These late records are committed, but their revision run fails, so their marks stay in the checkpoints.
	s.produce(tillRecord("a", onFebruary(11).Add(noon)), tillRecord("b", onFebruary(13).Add(noon)))
	s.refuseRevisions()
	o := s.run("run", "-f", path, "--only", "sales", "--until-end")
	if o.code == 0 || !strings.Contains(o.stderr, "transactional id of revisions") {
		t.Fatalf("the revision run was not refused: exit code %d\n%s", o.code, o.stderr)
	}

	// After the upgrade come duplicates from a closed day and from the open one. The records that they repeat are
	// deleted from meters by then. tills still has them, and the checkpoints of sales say from where to read them again.
	for _, at := range []time.Time{onFebruary(14).Add(afternoon), onFebruary(15).Add(morning)} {
		s.produce(meterRecord("a", at), meterRecord("b", at), tillRecord("a", at), tillRecord("b", at))
	}
	s.produce(tillRecord("b", onFebruary(8).Add(morning)), tillRecord("a", onFebruary(11).Add(noon)))

	// Meter c is new. It counts from 0 only if the checkpoint says that the pipeline's first window is over.
	s.produce(meterRecord("c", upgrade.Add(-time.Hour)), weatherRecord("c", upgrade))
	s.produce(regularRecords(upgrade, onFebruary(30))...)
	s.save(file, slices.Concat(slices.Sorted(maps.Keys(updatesRetentions)), updatesOutputs()), updatesGroups)
}

// refuseRevisions makes the broker deny the transactional ids of revision runs, as a missing ACL does.
func (s *stage) refuseRevisions() {
	fake := s.Embedded.Fake()
	fake.ControlKey(int16(kmsg.InitProducerID), func(request kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		id := request.(*kmsg.InitProducerIDRequest).TransactionalID
		if id == nil || !strings.Contains(*id, ".revise.") {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.InitProducerIDResponse)
		response.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
		return response, nil, true
	})
}

// regularRecords returns the records of all sources from one time until before another.
func regularRecords(from, to time.Time) (all []*kgo.Record) {
	for at := from.Add(morning); at.Before(to); at = at.Add(afternoon - morning) {
		for _, name := range []string{"a", "b"} {
			all = append(all, meterRecord(name, at), tillRecord(name, at))
			if at.Hour() < 12 {
				all = append(all, weatherRecord(name, at))
			}
		}
	}
	return all
}

// meterRecord returns a reading of two counters. The last one of meter a before the open day is 0 kWh. Only the
// stored state of the counter tells that the next reading is a return from this glitch, and not growth after a restart.
func meterRecord(name string, at time.Time) *kgo.Record {
	n := hoursSinceDayZero(at) + int(partitionOfMeter(name))
	kwh := 5000 + n + n%5
	if name == "a" && at.Equal(onFebruary(14).Add(afternoon)) {
		kwh = 0
	}
	return recordOfMeter("meters", name, at, fmt.Sprintf(`"v":%d,"kwh":%d,"gas":%d`, n%13, kwh, 100+n+n%7))
}

func tillRecord(name string, at time.Time) *kgo.Record {
	n := hoursSinceDayZero(at) + int(partitionOfMeter(name))
	return recordOfMeter("tills", name, at, fmt.Sprintf(`"v":%d`, 1+n%17))
}

// weatherRecord returns a temperature. Once a week it is the error value -99, which the source's where leaves out.
func weatherRecord(name string, at time.Time) *kgo.Record {
	celsius := at.Day()%11 - 3 + int(partitionOfMeter(name))
	if at.Weekday() == time.Sunday {
		celsius = -99
	}
	return recordOfMeter("weather", name, at, fmt.Sprintf(`"celsius":%d`, celsius))
}

func recordOfMeter(topic, name string, at time.Time, fields string) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: partitionOfMeter(name), Timestamp: at, Value: fmt.Appendf(nil, `{"meter":%q,%s}`, name, fields)}
}

func partitionOfMeter(name string) int32 { return int32(name[0]-'a') % 2 }

func hoursSinceDayZero(at time.Time) int { return int(at.Sub(onFebruary(0)).Hours()) }
