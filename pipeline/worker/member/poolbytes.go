package member

import "github.com/twmb/franz-go/pkg/kgo"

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
