package member

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/klauspost/compress/snappy"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pooled decompresses into the buffers of a pool, as the client of a reader does.
type pooled struct{ *recordPool }

func (p pooled) Decompress(batch []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	return p.buffers.Decompress(batch, codec, kgo.DefaultDecompressor())
}

func compressed(batch []byte) []byte {
	var b kmsg.RecordBatch
	b.ReadFrom(batch)
	b.Attributes |= int16(kgo.CodecSnappy)
	b.Records = snappy.Encode(nil, b.Records)
	b.Length = int32(len(b.AppendTo(nil)) - 12)
	return b.AppendTo(nil)
}

// fetchCompressed returns what kgo makes of compressed batches, of which one is aborted. text is the key of all records.
func fetchCompressed(p *recordPool, from int64, text string) []*kgo.Record {
	const transactional, control = 0x10, 0x30
	rp := &kmsg.FetchResponseTopicPartition{
		RecordBatches: slices.Concat(
			compressed(batchOf(0, 40, 0, text)), compressed(batchOf(40, 30, transactional, text)), batchOf(70, 1, control, "\x00\x00\x00\x00"),
			compressed(batchOf(71, 2, 0, text)), batchOf(73, 5, 0, text), compressed(batchOf(78, 50, 0, text))),
		AbortedTransactions: []kmsg.FetchResponseTopicPartitionAbortedTransaction{{ProducerID: 7, FirstOffset: 40}},
	}
	opts := kgo.ProcessFetchPartitionOpts{Offset: from, DisableCRCValidation: true, IsolationLevel: kgo.ReadCommitted(), Pools: []kgo.Pool{p}}
	f, _ := kgo.ProcessFetchPartition(opts, rp, pooled{p}, nil)
	return f.Records
}

// The bytes of a record stay as they are until it is returned, even if the rest of its batch has come back long ago.
func TestBytesStayWithTheirRecords(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	var p recordPool
	var polls [][]*kgo.Record
	held := map[*kgo.Record]string{}
	var returned [][]byte
	for round := range 300 {
		text := fmt.Sprint("round ", round)
		records := fetchCompressed(&p, 0, text)
		for _, r := range records {
			held[r] = text
		}
		at := rng.IntN(len(records))
		polls = append(polls, records[:at], records[at:])
		for len(polls) > 6 {
			i := rng.IntN(2)
			poll := polls[i]
			polls = slices.Delete(polls, i, i+1)
			switch rng.IntN(100) {
			case 0: // kgo drops these records.
				continue
			case 1:
				p.giveUpBytes()
			}
			for _, r := range poll {
				delete(held, r)
				returned = append(returned, r.Key, bytes.Clone(r.Key))
			}
			p.put(polledOf(poll))
		}
		for r, text := range held {
			if string(r.Key) != text || string(r.Headers[0].Value) != text || !bytes.HasPrefix(r.Value, fmt.Append(nil, r.Offset, " ")) {
				t.Fatalf("a record of %s was changed while it was out: %q", text, r.Key)
			}
		}
	}
	reused := 0
	for pair := range slices.Chunk(returned, 2) {
		if !bytes.Equal(pair[0], pair[1]) {
			reused++
		}
	}
	if all := len(returned) / 2; reused < all/2 {
		t.Errorf("the bytes of only %d of %d records have come back", reused, all)
	}
}

// An idle membership holds no fetched bytes: not in free buffers, in free chunks, or through records that kgo has dropped.
func TestIdleMembershipGivesBuffersBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Membership{Pipeline: &Pipeline{}, ctx: t.Context(), chunkPool: newChunkPool(), pollTimer: time.NewTimer(0)}
		m.UntilEnd = true
		var fetched []weak.Pointer[byte]
		for _, from := range []int64{0, 0, 25, 0, 0, 0} {
			records := fetchCompressed(&m.recordPool, from, "text")
			for _, r := range records {
				fetched = append(fetched, weak.Make(&r.Value[0]))
			}
			c, _ := (&reader{Membership: m}).takeChunk(&pollResult{fetches: polledOf(records)}, 1)
			m.chunkPool.put(c)
		}
		holdsBytes := func() bool {
			runtime.GC()
			return slices.ContainsFunc(fetched, func(p weak.Pointer[byte]) bool { return p.Value() != nil })
		}
		if !holdsBytes() {
			t.Error("a busy membership holds no bytes")
		}
		for range idleAfterPolls {
			m.awaitInput()
		}
		if holdsBytes() {
			t.Error("an idle membership holds fetched bytes")
		}
		runtime.KeepAlive(m)
	})
}
