package unique

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"unsafe"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// row is the record at the offset that is its index.
type row struct{ id, at int64 }

func idOf(n int64) ID { return IDOf(binary.AppendVarint(nil, n)) }

func fresh(r Rules) *Deduplicator { return New(r, Start{0, stream.None}, 0) }

func (d *Deduplicator) take(offset int64, r row) Verdict {
	d.Advance(offset)
	d.Note(r.at, true)
	v := d.Check(idOf(r.id), r.at)
	d.Remember(idOf(r.id), r.at)
	return v
}

// times returns the time of a deduplicator at each offset of a log.
func times(log []row, rules Rules) (all []int64) {
	now := int64(stream.None)
	for i := range log {
		if n := int(rules.Block); i > 0 && i%n == 0 {
			block := slices.SortedFunc(slices.Values(log[i-n:i]), func(a, b row) int { return int(a.at - b.at) })
			now = max(now, block[(n-1)/2].at)
		}
		all = append(all, now)
	}
	return all
}

func (r row) repeats(o row, within int64) bool {
	return o.id == r.id && max(o.at-r.at, r.at-o.at) <= within
}

// verdicts is the dumb twin of a deduplicator.
func verdicts(log []row, rules Rules) (all []Verdict) {
	now, within := times(log, rules), rules.Within
	for i, r := range log {
		isOld := r.at+within < now[i]
		v := First
		if isOld {
			v = Unchecked
		}
		stragglers := int64(0) // between the two rows
		for k, o := range slices.Backward(log[:i]) {
			remembered := max(o.at, now[k])+within >= now[i]
			switch {
			case o.at+within >= now[k]:
				remembered = remembered && (!isOld || period(o.at, within) <= period(r.at, within))
			case stragglers < rules.Reach:
				remembered = remembered || int64(i-k) <= rules.Reach
				stragglers++
			case v == First && r.at <= o.at+within:
				v = Unchecked
				fallthrough
			default:
				remembered = false
			}
			if remembered && r.repeats(o, within) {
				v = Duplicate
			}
		}
		all = append(all, v)
	}
	return all
}

// messyLog draws rules, and a log with disorder, late rows and retries.
func messyLog(rng *rand.Rand) (Rules, []row) {
	rules, ids, disorder := Rules{Within: 1 + rng.Int64N(200), Block: 1 + rng.Int64N(8)}, 1+rng.Int64N(200), 1+rng.Int64N(300)
	rules.Reach = 1 + rng.Int64N(300)
	log := make([]row, 600)
	for i := range log {
		log[i] = row{rng.Int64N(ids), int64(i) - 300 + rng.Int64N(disorder)}
		switch rng.IntN(10) {
		case 0:
			log[i].at -= rng.Int64N(1000)
		case 1, 2:
			log[i] = log[rng.IntN(i+1)]
		}
	}
	return rules, log
}

// A copy that arrives within Within of its original never passes for a first row, whatever has to be dropped.
func TestPromise(t *testing.T) {
	for seed := range uint64(testsize.Seeds(60, 2000)) {
		rng := rand.New(rand.NewPCG(seed, 2))
		rules, log := messyLog(rng)
		rules.Reach = 1 + rng.Int64N(10)
		d, now := fresh(rules), times(log, rules)
		for i, r := range log {
			if rng.IntN(50) == 0 {
				d.DropOverdue()
			}
			if d.take(int64(i), r) != First {
				continue
			}
			for k, original := range log[:i] {
				if r.repeats(original, rules.Within) && now[k]+rules.Within >= now[i] {
					t.Fatalf("seed %d: offset %d repeats offset %d, and is taken for a first row", seed, i, k)
				}
			}
		}
	}
}

// One record a second, with a Within of ten minutes. The row x is late when it first arrives, and is retried later.
func TestLateRowIsRememberedFromItsArrival(t *testing.T) {
	const x = -1
	f := func(late, retry, reach int64, want Verdict) {
		t.Helper()
		d := fresh(Rules{Within: 600, Block: Block, Reach: reach})
		for n := range late + retry {
			if n == late {
				d.take(n, row{x, 0})
			} else {
				d.take(n, row{n, n})
			}
		}
		d = decoded(t, d)
		if got := d.take(late+retry, row{x, 0}); got != want {
			t.Errorf("%d s late and retried after %d s: the verdict is %d, want %d", late, retry, got, want)
		}
	}
	f(480, 300, Reach, Duplicate)
	f(480, 590, Reach, Duplicate)
	f(480, 700, Reach, Unchecked)
	f(5000, 590, 10, Duplicate) // The retry of a straggler is beyond its reach in offsets.
	f(5000, 700, 10, Unchecked)
}

// A deduplicator agrees with its twin, also if it is rebuilt or decoded now and then.
func TestAgainstTwin(t *testing.T) {
	for seed := range uint64(testsize.Seeds(60, 2000)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		rules, log := messyLog(rng)
		d, start := fresh(rules), Start{0, stream.None}
		for i, want := range verdicts(log, rules) {
			switch offset := int64(i); rng.IntN(100) {
			case 0:
				start = d.StartFor(offset, start)
				d = New(rules, start, offset)
				for o := start.Offset; o < offset; o++ {
					d.take(o, log[o])
				}
			case 1:
				d = decoded(t, d)
			}
			if got := d.take(int64(i), log[i]); got != want {
				t.Fatalf("seed %d: offset %d has the verdict %d, want %d", seed, i, got, want)
			}
		}
	}
}

func decoded(t *testing.T, d *Deduplicator) *Deduplicator {
	var w state.Writer
	d.Encode(&w)
	if _, err := Decode(d.Rules, w.Bytes[:len(w.Bytes)-1]); err == nil {
		t.Fatal("a deduplicator that is cut short is decoded")
	}
	d, err := Decode(d.Rules, w.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// Neither memory nor what a restart reads depends on how long a deduplicator has run, or on a few wrong clocks.
func TestCostFollowsWithin(t *testing.T) {
	const within, rows = 5000, 200_000
	for name, at := range map[string]func(n int64) row{
		"new ids":             func(n int64) row { return row{n, n} },
		"one id":              func(n int64) row { return row{0, n} },
		"one id, in disorder": func(n int64) row { return row{0, n - 500*(n%3)} },
		"a clock that stands": func(n int64) row { return row{n, n * min(n%4, 1)} },
	} {
		d := fresh(Rules{Within: within, Block: Block, Reach: within})
		for n := range int64(rows) {
			d.take(n, at(n))
			if bytes := len(d.table.slots) * int(unsafe.Sizeof(entry{})); bytes > 71*(within+2*Block) || len(d.starts.marks) > 500 {
				t.Fatalf("%s: after %d rows, %d bytes and %d marks", name, n, bytes, len(d.starts.marks))
			}
		}
		if back := rows - d.StartFor(rows, Start{}).Offset; back < within || back > 1.2*within {
			t.Errorf("%s: a restart reads %d rows", name, back)
		}
	}
}

func TestWrongClocksMakeNothingForgotten(t *testing.T) {
	const within = 1000
	d := fresh(Rules{Within: within, Block: Block})
	for n := range int64(within) {
		d.take(n, row{n, n + 1e6*(n%3/2)})
	}
	if v := d.take(within, row{0, 0}); v != Duplicate {
		t.Errorf("a third of the clocks is fast, and the first row comes again: verdict %d", v)
	}
}

// where can keep out a majority of wrong clocks, and time passes although it leaves out all.
func TestWhereAndTime(t *testing.T) {
	for passing, want := range map[int64]int64{0: 1, 7: 1, 8: 100} {
		d := fresh(Rules{Within: 10, Block: Block})
		for n := range int64(Block) {
			d.Note(map[bool]int64{true: 100, false: 1}[n < passing], n < passing)
		}
		if d.Advance(Block); d.time != want {
			t.Errorf("%d rows pass: the time is %d, want %d", passing, d.time, want)
		}
	}
}

// Rows without an identity have moved the time, and a restart does not read them again.
func TestStartHasTheTime(t *testing.T) {
	rules := Rules{Within: 10, Block: 1}
	d := fresh(rules)
	d.Note(100, true)
	d.Advance(1)
	start, _ := StartOf(d.StartFor(1, Start{0, stream.None}).Section(1))
	if v := New(rules, start, 1).take(1, row{7, 50}); start.Offset != 1 || v != Unchecked {
		t.Errorf("from %+v, a row that is far behind has the verdict %d", start, v)
	}
}

// Releases up to 0.9.0 have stored these bytes after three rows {7, 5}.
func TestFirstStoredForm(t *testing.T) {
	stored, _ := hex.DecodeString("0a0a0800010a010a0200ffffffffffffffffff01ffffffffffffffffff01040a0a014d7b3ef7300acf70c892d8327db8272f00")
	if !Opens(300, 300) {
		t.Error("the label of version 1 is not accepted")
	}
	d, err := Decode(Rules{Within: 10, Block: 2}, stored)
	if err != nil {
		t.Fatal(err)
	}
	if v := decoded(t, d).take(3, row{7, 5}); v != Duplicate {
		t.Errorf("the repeat has the verdict %d", v)
	}
}

// Checkpoints hold these bytes.
func TestStoredStart(t *testing.T) {
	if got := fmt.Sprintf("%x", Start{64, -5}.Section(300)); got != "ac02800109" {
		t.Errorf("got %s", got)
	}
}

// Release 0.5.0 has stored these bytes after the rows {7, 50} and {7, 5}.
func TestStoredFormWithStragglers(t *testing.T) {
	stored, _ := hex.DecodeString("64640400010a010a0200ffffffffffffffffff01ffffffffffffffffff01026464014d7b3ef7300acf70c892d8327db8272f00" +
		"020e0000014d7b3ef7300acf70c892d8327db8272f5a0c")
	if !Opens(300, 0xfffffed3) {
		t.Error("the label of version 2 is not accepted")
	}
	d, err := Decode(Rules{Within: 10, Block: 1, Reach: 5}, stored)
	if err != nil {
		t.Fatal(err)
	}
	d = decoded(t, d)
	for offset, r := range []row{{7, 5}, {7, 50}} {
		if v := d.take(int64(2+offset), r); v != Duplicate {
			t.Errorf("the repeat of %v has the verdict %d", r, v)
		}
	}
}

func TestStoredFormWithArrivals(t *testing.T) {
	d := fresh(Rules{Within: 10, Block: 1, Reach: 5})
	for offset, r := range []row{{7, 50}, {7, 5}, {8, 45}} {
		d.take(int64(offset), r)
	}
	var w state.Writer
	d.Label = 300
	label := d.Encode(&w)
	const want = "64640600015a015a0300ffffffffffffffffff01ffffffffffffffffff01026464046464014d7b3ef7300acf70c892d8327db8272f00" +
		"030e00000e014d7b3ef7300acf70c892d8327db8272f5a0c5a" +
		"ffffffffffffffffff0101c555eab45d08845ae9f10d452a99bfcb0a0a 3333321f"
	if got := fmt.Sprintf("%x %x", w.Bytes, label); got != want {
		t.Errorf("got %s", got)
	}
}

// A loader sends old rows in records of 1,000, so a limit on offsets alone would keep them all.
func TestLoaderOfOldRowsTakesBoundedMemory(t *testing.T) {
	const rows, perRecord, now = 3 * Reach, 1000, 1e9
	d := New(Rules{Within: 10, Block: Block, Reach: Reach}, Start{0, now}, 0)
	for n := range int64(rows) {
		if v := d.take(n/perRecord, row{n, n}); v != Unchecked {
			t.Fatalf("row %d has the verdict %d", n, v)
		}
		bytes := cap(d.stragglers.rows)*int(unsafe.Sizeof(straggler{})) + 8*len(d.stragglers.buckets)
		if bytes > 7<<20 || d.Held() > 0 {
			t.Fatalf("after %d rows, stragglers take %d bytes, and %d rows count against max_samples", n, bytes, d.Held())
		}
	}
	d = decoded(t, d)
	d.Advance(rows / perRecord)
	for n, want := range map[int64]Verdict{rows - Reach - 1: Unchecked, rows - Reach: Duplicate, rows - 1: Duplicate} {
		if got := d.Check(idOf(n), n); got != want {
			t.Errorf("a repeat of row %d has the verdict %d, want %d", n, got, want)
		}
	}
	d.Advance(Reach)
	d.Note(now+11, true) // They are also remembered until Within has passed.
	d.Advance(2 * Reach)
	if start := d.StartFor(2*Reach, Start{}); d.stragglers.buckets != nil || start.Offset != 2*Reach {
		t.Errorf("long after the loader, %d buckets are left and a restart begins at %+v", len(d.stragglers.buckets), start)
	}
}

// BenchmarkNewRows measures a table of a million rows, in which one row in four is a little behind.
func BenchmarkNewRows(b *testing.B) {
	const within, ahead = 1_000_000, 64
	d := fresh(Rules{Within: within, Block: Block, Reach: Reach})
	var ids [ahead]ID
	for n := int64(0); b.Loop(); n++ {
		if n%ahead == 0 {
			for i := range ids {
				ids[i] = idOf(n + int64(i))
			}
			d.Expect(ids[:])
		}
		at := n - 1000*(n%4/3)
		d.Advance(n)
		d.Note(at, true)
		d.Check(ids[n%ahead], at)
		d.Remember(ids[n%ahead], at)
	}
}
