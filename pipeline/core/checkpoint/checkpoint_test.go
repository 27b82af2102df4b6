package checkpoint

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

func randomCheckpoint(r *rand.Rand, done int64) Checkpoint {
	c := Checkpoint{Replay: done - r.Int64N(1000), Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}
	for i := range c.Fingerprint {
		c.Fingerprint[i] = r.Uint32()
	}
	for _, t := range []*int64{&c.Largest, &c.CommittedThrough, &c.Skipped, &c.Forgotten} {
		if r.IntN(3) > 0 {
			*t = r.Int64() - r.Int64()
		}
	}
	c.Delay = r.Int64N(1<<32) * 1e9
	c.Start, c.Strict = StartMark(r.Uint32()), r.IntN(4) == 0
	for i := range c.Settings {
		c.Settings[i] = r.Uint32()
	}
	for range r.IntN(3) {
		c.Leads = append(c.Leads, Lead{From: r.Int64(), Largest: r.Int64()})
	}
	for range r.IntN(5) {
		c.Ticks = append(c.Ticks, Tick{From: done - r.Int64N(2000), Minute: r.Int64N(1 << 30)})
	}
	for range r.IntN(3) {
		c.Unknown = append(c.Unknown, Unknown{Schema: r.Int32(), Last: done - r.Int64N(1000)})
	}
	return c
}

func TestCheckpointRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		done := 1000 + r.Int64N(1<<40)
		want := randomCheckpoint(r, done)
		got, err := DecodeCheckpoint(want.Encode(done), done)
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, %v\nwant %+v", got, err, want)
		}
	}
}

func TestCheckpointForeign(t *testing.T) {
	good := Checkpoint{Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}.Encode(7)
	for _, text := range []string{
		"", "member-1-2b3c", "AAAA", strings.Repeat("A", 4000), good[:len(good)-4], good + "AAAA",
		"B" + good[1:], strings.ToLower(good),
	} {
		if _, err := DecodeCheckpoint(text, 7); err == nil {
			t.Errorf("%q was taken", text)
		}
	}
}

func FuzzDecodeCheckpoint(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for range 10 {
		f.Add(randomCheckpoint(r, 5000).Encode(5000))
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := DecodeCheckpoint(text, 5000)
		if err == nil && len(c.Ticks)+len(c.Unknown) > len(text) {
			t.Fatalf("%d bytes became %d entries", len(text), len(c.Ticks)+len(c.Unknown))
		}
	})
}

// FuzzCheckpoint decodes any bytes that have a right checksum. An accepted checkpoint is the
// same after it is written and read again, and its replay starts at or before the commit.
// Its sections can be read.
func FuzzCheckpoint(f *testing.F) {
	const done = 5000
	r := rand.New(rand.NewPCG(5, 6))
	for range 20 {
		c := randomCheckpoint(r, done)
		f.Add(c.appendBytes(nil, done))
	}
	c := randomCheckpoint(r, done)
	pointer := state.Pointer{First: 7, Base: 1, Head: 2, Written: 9e9}
	c.Sections[SectionSnapshot] = SnapshotRef{pointer, 3, done, 100, true, 7}.Section()
	c.Sections[SectionCarry] = CarrySection(1, pointer, 5)
	c.Sections[SectionSessions] = Sessions{Changes: []Change{{1, 2, 3}}}.Encode()
	c.Sections[SectionSpans] = spans.State{Early: []spans.Run{{}}}.Encode()
	for _, sizes := range []int{2, 40} { // plain, and deflated
		nested, _ := DecodeCheckpoint(Nest(slices.Repeat([]Nested{{1, c.Encode(done)}}, sizes), done), done)
		f.Add(nested.appendBytes(nil, done))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b := binary.BigEndian.AppendUint32(append([]byte(nil), body...), crc32.ChecksumIEEE(body))
		c, err := DecodeCheckpoint(base64.StdEncoding.EncodeToString(b), done)
		if err != nil {
			return
		}
		if c.Replay < 0 || c.Replay > done {
			t.Errorf("reading starts at %d, the commit is at %d", c.Replay, done)
		}
		c.Carried()
		c.FirstSample()
		if ref := c.Snapshot(); !ref.IsZero() && ref.Offset <= c.Replay {
			t.Errorf("%+v saves no reading", ref)
		}
		if n := len(c.Rollups()) + len(c.Sessions().Changes) + len(c.Spans().Early); n > maxEntries+len(body) {
			t.Errorf("%d bytes became %d entries", len(body), n)
		}
		if again, err := DecodeCheckpoint(c.Encode(done), done); err != nil || !reflect.DeepEqual(again, c) {
			t.Errorf("%+v is %+v, %v when it is read again", c, again, err)
		}
	})
}

// This release reads what the first release committed, which lacks the words after those of the fingerprint: the delay,
// the mark of the topic and the rest.
func TestCheckpointOfTheFirstRelease(t *testing.T) {
	c := Checkpoint{Fingerprint: Fingerprint{1, 2, 3}, Replay: 90, Largest: 5e9, Delay: 7e9, Topic: 9, Settings: Settings{4, 5}, CommittedThrough: 4e9, Skipped: stream.None, Forgotten: stream.None}
	b, err := base64.StdEncoding.DecodeString(c.Encode(100))
	if err != nil {
		t.Fatal(err)
	}
	words := len(c.Fingerprint)
	if b[0] != 1 || int(b[1]) != words+11 || binary.BigEndian.Uint64(b[2+4*words:]) != 7<<32|9 {
		t.Errorf("%x is not version 1 with eleven words more", b)
	}
	first := slices.Concat([]byte{1, byte(words)}, b[2:2+4*words], b[2+4*(words+11):len(b)-4])
	first = binary.BigEndian.AppendUint32(first, crc32.ChecksumIEEE(first))
	got, err := DecodeCheckpoint(base64.StdEncoding.EncodeToString(first), 100)
	if c.Delay, c.Topic, c.Strict, c.Settings = 0, 0, true, (Settings{}); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("%+v, %v", got, err)
	}
}
