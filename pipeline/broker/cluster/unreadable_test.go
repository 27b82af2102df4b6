package cluster

import (
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// emptyBatch returns a batch without records that claims the offsets from first to last.
func emptyBatch(first, last int64, isDamaged bool) []byte {
	const lengthEnd, crcEnd = 12, 21
	batch := kmsg.RecordBatch{FirstOffset: first, Magic: 2, LastOffsetDelta: int32(last - first)}
	batch.Length = int32(len(batch.AppendTo(nil)) - lengthEnd)
	batch.CRC = int32(crc32.Checksum(batch.AppendTo(nil)[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	if isDamaged {
		batch.CRC++
	}
	return batch.AppendTo(nil)
}

// The log ends at offset 30. A damaged header must not make a reader step over other batches.
func TestOffsetsOfADamagedBatch(t *testing.T) {
	for name, c := range map[string]struct {
		response []byte
		from     int64
		last     int64 // 0 if the batch cannot be stepped over
	}{
		"from its first record":        {emptyBatch(10, 19, true), 10, 19},
		"from its middle":              {emptyBatch(10, 19, true), 15, 19},
		"it reaches into the next one": {slices.Concat(emptyBatch(10, 25, true), emptyBatch(20, 29, false)), 10, 19},
		"it ends before the next one":  {slices.Concat(emptyBatch(10, 12, true), emptyBatch(20, 29, false)), 10, 19},
		"the next one is cut off":      {slices.Concat(emptyBatch(10, 12, true), emptyBatch(20, 29, false)[:20]), 15, 19},
		"no batch follows its end":     {slices.Concat(emptyBatch(10, 19, true), []byte(strings.Repeat("\x02", 40))), 10, 19},
		"it reaches beyond the log":    {emptyBatch(10, 1000, true), 10, 29},
		"it ends before it begins":     {emptyBatch(10, 5, true), 10, 0},
		"it is cut off":                {emptyBatch(10, 19, true)[:40], 10, 0},
	} {
		response := &kmsg.FetchResponseTopicPartition{HighWatermark: 30, RecordBatches: c.response}
		id := stream.Partition{Topic: "a.b"}
		f := fetcher{from: map[stream.Partition]int64{id: c.from}, batches: &Decompressor{Decompressor: kgo.DefaultDecompressor()}}
		_, err := f.recordsIn(response, id)
		if err == nil || strings.Contains(err.Error(), "SetOffsets") {
			t.Fatalf("%s: the error is %v", name, err)
		}
		batch, found := errors.AsType[*records.UnreadableBatch](err)
		if found != (c.last > 0) || found && (batch.First != 10 || batch.Last != c.last) {
			t.Errorf("%s: got %#v, want a batch from 10 to %d", name, err, c.last)
		}
	}
}
