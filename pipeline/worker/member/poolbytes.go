package member

import (
	"github.com/aggrun/aggrun/pipeline/broker/batchbuffers"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file ties the bytes of decompressed batches to the records that point into them.
//
// All records of a batch lie in one slab (pool.go), and the batch's bytes are returned when that slab is cleared. So the
// invariant of slabs covers the bytes too: they are never reused while kgo or the worker may hold one of the records.
// Whoever needs a key, a value or a header for longer than its chunk has to copy it.

// returnBytes returns the bytes of each batch of a slab whose records have all come back.
func (p *recordPool) returnBytes(s *slab) {
	from := 0
	for _, end := range s.batchEnds {
		// A batch that kgo has rejected has only zeroed records, so its bytes are not returned a second time.
		for i := from; i < end; i++ {
			if part := someBytes(&s.records[i]); len(part) > 0 {
				p.buffers.Return(part)
				break
			}
		}
		from = end
	}
}

// someBytes returns bytes of a record by which its batch can be found, unless its key and its value are both empty.
func someBytes(r *kgo.Record) []byte {
	if len(r.Value) > 0 {
		return r.Value
	}
	return r.Key
}

// GetDecompressBytes implements kgo.PoolDecompressBytes. kgo does not call it, since we have our own decompressor.
func (p *recordPool) GetDecompressBytes([]byte, kgo.CompressionCodecType) []byte { return nil }

// PutDecompressBytes implements kgo.PoolDecompressBytes. Like PutRecords, it is called only for a batch of which kgo has
// kept no record.
func (p *recordPool) PutDecompressBytes(batch []byte) { p.buffers.Return(batch) }

// overwriteRecords fills the records of a chunk with garbage, whether or not they were compressed. Under go test, it is
// called as soon as the worker is done with the chunk. Most tests read too little for a buffer to be used again, so they
// would not otherwise notice a reference that was kept.
func (c *chunk) overwriteRecords() {
	for _, records := range c.sources {
		for _, r := range records {
			batchbuffers.Overwrite(r.Key)
			batchbuffers.Overwrite(r.Value)
			for _, h := range r.Headers {
				batchbuffers.Overwrite(h.Value) // kgo copies the keys of headers.
			}
		}
	}
}
