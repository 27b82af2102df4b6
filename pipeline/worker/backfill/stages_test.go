package backfill

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// secondStageReader returns the scanner of a pipeline that reads the topic first, and writes to the topic second.
func secondStageReader(t *testing.T) *inputReader {
	plan := testkit.Parsed(t, `pipelines: {q: {source: {topics: first, format: json}, window: 1d,
  operations: sum, sink: second}}`)
	return newInputReader(Source{Plan: plan}, nil)
}

// inputRecord makes a record from a text such as "a 0-60 window v2 p1". That has the key and the window in seconds,
// and optionally a label, the spec version of a backfill, a partition, a shard such as t/0, or the word tombstone.
func inputRecord(text string, offset int64) *kgo.Record {
	words := strings.Fields(text)
	startText, endText, _ := strings.Cut(words[1], "-")
	start, _ := strconv.ParseInt(startText, 10, 64)
	end, _ := strconv.ParseInt(endText, 10, 64)
	r := &kgo.Record{Topic: "first", Key: []byte(words[0]), Offset: offset}
	r.Value = fmt.Appendf(nil, `{"time":%d,"window_size":%d,"count":1}`, (start+end)/2, end-start)
	add := func(name, value string) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	add(records.HeaderPipeline, "p")
	add(records.HeaderWindowEnd, fmt.Sprint(end*1000))
	for _, word := range words[2:] {
		switch {
		case word == "tombstone":
			r.Value = nil
			add(records.HeaderWithdrawn, fmt.Sprintf("%d/%d", start*1e9, end*1e9))
		case word == "p1":
			r.Partition = 1
		case strings.HasPrefix(word, "v"):
			add(records.HeaderBackfill, word[1:]+"/1")
		case strings.Contains(word, "/"):
			add(records.HeaderShard, word)
		default:
			add(records.HeaderRewrite, word)
		}
	}
	return r
}

func TestWhichInputsOfASecondStageCount(t *testing.T) {
	// want has a letter for each record: it counts, is replaced or withdrawn, is a leftover, or is a tombstone.
	f := func(want string, texts ...string) {
		t.Helper()
		s := secondStageReader(t)
		windows := &windowRange{endTime: 1000}
		partitions := []*scannedPartition{{windows: windows}, {windows: windows}}
		for i, text := range texts {
			r := inputRecord(text, int64(i))
			b := &stream.Batch{Partition: partitionOf(r)}
			if r.Value != nil {
				b.Offsets = []int64{r.Offset}
				b.Times = []int64{r.Offset} // Each record has a time of its own, which tells the leftovers apart.
			}
			s.note(partitions[r.Partition], []*kgo.Record{r}, b)
		}
		inputs := s.resolve()

		got := ""
		for i, text := range texts {
			r := inputRecord(text, int64(i))
			switch {
			case r.Value == nil:
				got += "t"
			case partitions[r.Partition].isReplaced(r.Offset):
				got += "r"
			case inputs.hasLeftoversIn(&stream.Result{Sink: "second", Start: r.Offset, End: r.Offset + 1}):
				got += "l"
			default:
				got += "c"
			}
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", texts, got, want)
		}
	}
	f("rc", "a 0-60", "a 0-60 window v1")
	f("rc", "a 0-60", "a 0-60 window")
	f("rrc", "a 0-60", "a 0-60", "a 0-60 window v1")
	f("cr", "a 0-60 window v1 p1", "a 0-60")
	f("rct", "a 0-60", "a 60-120", "a 0-60 tombstone window v1")
	f("rtc", "a 0-60", "a 0-60 tombstone window v1", "a 0-60 window v2")
	f("crt", "a 0-60 window v2 p1", "a 0-60", "a 0-60 tombstone window v1")
	f("rct", "a 40-60", "a 0-60 window v1", "a 40-60 tombstone window v1")

	f("lc", "a 0-60", "b 0-60 window v1")
	f("lc", "a 0-60", "b 0-60 window")
	f("cl", "b 0-60 window v1", "a 0-60 p1")
	f("lc", "a 0-60 window v1", "b 0-60 window v2")
	f("cc", "a 0-60 none v1", "b 0-60 window v1")
	f("cc", "a 0-60 window", "b 0-60 window")
	f("cc", "a 0-60", "b 0-60 addition v1")
	f("cc", "a 0-60 window v1", "b 0-60 addition v2")
	f("crt", "a 0-60 none v1", "b 0-60 window v2", "b 0-60 tombstone window v1")
	f("llcc", "a 0-20", "a 40-60", "a 60-80", "a 0-60 window v1")
	f("cc", "a 0-60", "a 20-80 window v1")
	f("clc", "a 0-60 t/0", "b 0-60 t/1", "c 0-60 t/1 window v1")
	f("lc", "a 0-60", "b 0-60 t/1 window v1")
}
