package batchbuffers

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// writer is one way in which producers compress a batch.
type writer struct {
	codec    kgo.CompressionCodecType
	compress func(content []byte) []byte
	unusual  bool // its batches are left to kgo
}

func likeKgo(codec kgo.CompressionCodec) func([]byte) []byte {
	compressor, _ := kgo.DefaultCompressor(codec)
	return func(content []byte) []byte {
		batch, _ := compressor.Compress(new(bytes.Buffer), content)
		return batch
	}
}

func lz4With(options ...lz4.Option) func([]byte) []byte {
	return func(content []byte) []byte {
		var batch bytes.Buffer
		w := lz4.NewWriter(&batch)
		w.Apply(append(options, lz4.BlockSizeOption(lz4.Block64Kb))...)
		w.Write(content)
		w.Close()
		return batch.Bytes()
	}
}

func zstdWithoutSize(content []byte) []byte {
	var batch bytes.Buffer
	w, _ := zstd.NewWriter(&batch, zstd.WithWindowSize(1<<17), zstd.WithEncoderConcurrency(1))
	w.Write(content)
	w.Flush()
	w.Close()
	return batch.Bytes()
}

var writers = map[string]writer{
	"gzip":                 {kgo.CodecGzip, likeKgo(kgo.GzipCompression()), false},
	"snappy":               {kgo.CodecSnappy, likeKgo(kgo.SnappyCompression()), false},
	"snappy, xerial":       {kgo.CodecSnappy, func(b []byte) []byte { return xerial.Encode(nil, b) }, false},
	"zstd":                 {kgo.CodecZstd, likeKgo(kgo.ZstdCompression()), false},
	"zstd, streamed":       {kgo.CodecZstd, zstdWithoutSize, false},
	"lz4":                  {kgo.CodecLz4, likeKgo(kgo.Lz4Compression()), false},
	"lz4, no checksum":     {kgo.CodecLz4, lz4With(lz4.ChecksumOption(false)), false},
	"lz4, with its size":   {kgo.CodecLz4, func(b []byte) []byte { return lz4With(lz4.SizeOption(uint64(len(b))))(b) }, false},
	"lz4, block checksums": {kgo.CodecLz4, lz4With(lz4.BlockChecksumOption(true)), true},
	"lz4, two frames":      {kgo.CodecLz4, func(b []byte) []byte { return append(lz4With()(b[:1]), lz4With()(b[1:])...) }, true},
}

// text returns n bytes that compress to about half.
func text(rng *rand.Rand, n int) (content []byte) {
	for len(content) < n {
		content = fmt.Appendf(content, `{"value":%d}`, rng.Uint32())
	}
	return content[:n]
}

func (p *Pool) size() (n int) {
	for _, b := range p.buffers {
		n += cap(b.bytes)
	}
	return n
}

// overwriteFree fills the free buffers with zeros, since the next batches may overwrite any of them.
func (p *Pool) overwriteFree() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.buffers {
		if b.out == 0 && !b.writing {
			clear(b.bytes)
		}
	}
}

// A batch is read if it fits, and nothing is written beyond the room, where the memory is not ours.
func TestDecompressInto(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	noise := make([]byte, 150_000)
	rand.NewChaCha8([32]byte{}).Read(noise)
	for name, w := range writers {
		for _, content := range [][]byte{text(rng, 9), text(rng, 700), text(rng, 200_000), append(text(rng, 70_000), noise...)} {
			batch := w.compress(content)
			const spare = 2000
			for _, size := range []int{1, len(content) / 2, len(content) - 1, len(content), len(content) + spare} {
				memory := make([]byte, size+100)
				got := decompressInto(memory[:size:size], batch, w.codec)
				mustRead := size == len(content)+spare && !w.unusual
				mustMove := w.codec == kgo.CodecZstd && !w.unusual // That saves decoding the batch again.
				isWrong := (len(got) > 0 || mustRead || mustMove) && !bytes.Equal(got, content)
				if isWrong || mustRead && &got[0] != &memory[0] || slices.Max(memory[size:]) != 0 {
					t.Errorf("%s: %d bytes in a room of %d give %d, or other bytes", name, len(content), size, len(got))
				}
			}
		}
	}
}

// A batch that is cut short gives what kgo makes of it. So does one with a wrong bit, unless kgo refuses it.
func TestCorruptBatches(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 1))
	plain := kgo.DefaultDecompressor()
	room := make([]byte, 4000)
	for name, w := range writers {
		batch := w.compress(text(rng, 300))
		for i := range batch {
			changed := slices.Clone(batch)
			changed[i] ^= 1 << rng.IntN(8)
			for _, corrupt := range [][]byte{batch[:i], changed} {
				got := decompressInto(room, corrupt, w.codec)
				if len(got) == 0 {
					continue
				}
				want, err := plain.Decompress(corrupt, w.codec)
				// The checksums of LZ4 are skipped, since the CRC of the batch finds a wrong bit.
				leftToCRC := err != nil && w.codec == kgo.CodecLz4 && len(corrupt) == len(batch)
				if !leftToCRC && (err != nil || !bytes.Equal(got, want)) {
					t.Errorf("%s, byte %d: got %q, but kgo has %q, %v", name, i, got, want, err)
				}
			}
		}
	}
}

// A batch never changes while it is out, whatever becomes of the others. That includes batches that are never returned.
func TestBatchesStayWhileOut(t *testing.T) {
	var p Pool
	var all sync.WaitGroup
	plain := kgo.DefaultDecompressor()
	for name, w := range writers {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(3, uint64(len(name))))
			type held struct{ got, want []byte }
			var out, dropped []held
			check := func(h held) {
				if !bytes.Equal(h.got, h.want) {
					t.Errorf("%s: a batch was changed while it was out", name)
				}
			}
			for range 200 {
				want := text(rng, 2+rng.IntN(1<<rng.IntN(16)))
				got, _ := p.Decompress(w.compress(want), w.codec, plain)
				out = append(out, held{got, want})
				if len(out) < 5 {
					continue
				}
				i := rng.IntN(len(out))
				h := out[i]
				out = slices.Delete(out, i, i+1)
				check(h)
				switch rng.IntN(100) {
				case 0:
					p.GiveUpAll()
				case 1:
					p.GiveUp(h.got)
				case 2, 3:
					p.EndPeriod()
				default:
					p.Return(h.got[rng.IntN(len(h.got)):])
					p.overwriteFree()
					continue
				}
				dropped = append(dropped, h)
			}
			for _, h := range append(dropped, out...) {
				check(h)
			}
		})
	}
	all.Wait()
}

// Steady reading allocates nothing, and holds at most 2.5 times what is out. After it, the pool shrinks.
func TestSizeFollowsUse(t *testing.T) {
	rng := rand.New(rand.NewPCG(4, 1))
	plain := kgo.DefaultDecompressor()
	w := writers["lz4"]
	var p Pool
	for _, c := range []struct{ size, batches int }{{1_000_000, 12}, {16_000, 100}, {300, 100}, {300, 1}} {
		batch := w.compress(text(rng, c.size))
		out := make([][]byte, c.batches)
		round := func() {
			for i := range out {
				p.Return(out[i])
				out[i], _ = p.Decompress(batch, w.codec, plain)
			}
		}
		// The batches of the previous case are never returned. Each step down in size takes a few periods.
		for range 15 {
			round()
			p.EndPeriod()
		}
		if n := testing.AllocsPerRun(3, round); n > 0 {
			t.Errorf("%+v: %v allocations", c, n)
		}
		if most := c.size * (c.batches + 1) * 5 / 2; p.size() > most {
			t.Errorf("%+v: the pool has %d bytes, want at most %d", c, p.size(), most)
		}
	}
}
