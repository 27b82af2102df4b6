package simulation

import (
	"cmp"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/spec"
)

// TestRechunked checks that results and their warnings are the same, byte for byte, however they are
// computed. It varies how the input is cut into polls, how partitions and sources
// interleave, what is read again after aborted commits, where the worker restarts from a
// checkpoint, and what evaluates the expressions.
func TestRechunked(t *testing.T) {
	sum := rechunkAll(t, testsize.Rounds(20, 400), newRechunking)
	wanted := stream.BadRecords | stream.FutureRecords | stream.TooManyGroups | ofSeries
	if sum.warnings != wanted {
		t.Errorf("results have carried %v, want %v", sum.warnings, wanted)
	}
	for _, n := range []int{sum.results, sum.restarts, sum.replays, sum.aborts, sum.pauses, sum.grouped, sum.hops, sum.fanIn, sum.where, sum.refusals} {
		if n == 0 {
			t.Error("something was never tried")
		}
	}
}

// TestRechunkedArrays is TestRechunked for specs with arrays. Their workers also continue from snapshots.
func TestRechunkedArrays(t *testing.T) {
	sum := rechunkAll(t, testsize.Rounds(8, 250), newRechunkingWithArrays)
	if sum.arrays == 0 || sum.replays == 0 || sum.restored == 0 {
		t.Errorf("there were %d results of arrays, %d replays and %d restored snapshots, want some of each", sum.arrays, sum.replays, sum.restored)
	}
}

// rechunkAll reads a number of inputs in several ways, compares the results, and returns the sums of the counts.
func rechunkAll(t *testing.T, inputs int, draw func(seed uint64) *rechunking) rechunking {
	const runs = 2
	var next, failed atomic.Uint64
	var sum rechunking
	var mu sync.Mutex
	var wg sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wg.Go(func() {
			for seed := next.Add(1); seed <= uint64(inputs) && failed.Load() == 0; seed = next.Add(1) {
				r := draw(seed)
				want := r.run(false, false)
				for i := range runs {
					if got := r.run(true, i == 0); got != want {
						failed.Store(seed)
						t.Errorf("seed %d, run %d: %s\nspec %+v", seed, i, difference(got, want), r.script.spec)
						break
					}
				}
				mu.Lock()
				sum.add(r)
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	fmt.Printf("%d inputs: %d results, %d batches, %d restarts (%d with a replay), %d aborted commits, %d pauses; %d grouped, %d with hops, %d fanned in, %d with where, %d with groups refused\n",
		inputs, sum.results, sum.batches, sum.restarts, sum.replays, sum.aborts, sum.pauses, sum.grouped, sum.hops, sum.fanIn, sum.where, sum.refusals)
	return sum
}

// rechunking is one input, with counts of what happened when it was read in many ways.
type rechunking struct {
	script *script
	seed   uint64
	// restartPercent is the chance of a restart after each step. If it is too high for the logs, no replay ever ends.
	restartPercent int

	results, batches, restarts, replays, aborts, refusals, pauses int
	arrays, restored                                              int
	grouped, hops, fanIn, where                                   int

	warnings stream.Warnings // all that its results have carried
}

func (r *rechunking) add(o *rechunking) {
	r.results += o.results
	r.batches += o.batches
	r.restarts += o.restarts
	r.replays += o.replays
	r.aborts += o.aborts
	r.refusals += o.refusals
	r.pauses += o.pauses
	r.arrays += o.arrays
	if n := o.script.snapshots; n != nil {
		r.restored += n.restored
	}
	r.warnings |= o.warnings
	count := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	p := o.script.spec
	count(&r.grouped, len(p.GroupBy) > 0)
	count(&r.hops, p.Window.Advance > 0 && p.Window.Advance < p.Window.Size)
	count(&r.fanIn, len(p.Sources) > 1 && p.Sink.Topic != ownSink)
	count(&r.where, slices.ContainsFunc(p.Sources, func(s spec.Source) bool { return s.Where != "" }))
}

// reader reads one input once. It is the client of one worker after another.
type reader struct {
	*session
	r       *rechunking
	dice    dice
	cut     bool
	offsets map[stream.Partition]checkpoint.Committed
	begun   bool
	next    map[stream.Partition]int64
	resumed map[stream.Partition]bool
	from    map[stream.Partition]int64
	results []stream.Result
	letters []string
}

// run reads everything: either at once, or cut, restarted and interleaved by chance.
func (r *rechunking) run(cut, vm bool) string {
	w := newWorld(r.script, r.seed, nil)
	w.now = r.script.t0 + 3600*sec
	cells := 0
	if cut { // some partitions get ahead of others, and are paused
		cells = 4
	}
	w.plan = r.script.snapshots.enable(must(planner.Compile(r.script.spec, planner.Options{VM: vm, Cells: cells})))
	c := &reader{r: r, dice: newDice(r.seed, 2), cut: cut, offsets: map[stream.Partition]checkpoint.Committed{}}
	if cut {
		c.dice = newDice(r.seed, uint64(100+r.restarts+r.batches))
	}
	for {
		c.begin(w)
		worker := engine.NewWorker(w.plan, c, true)
		for steps := 0; !cut || steps == 0 || !c.dice.chance(r.restartPercent); steps++ {
			if err := worker.Step(); err != nil {
				panic(err)
			}
			if worker.Finished() {
				return c.text()
			}
		}
		r.restarts++
	}
}

// begin is the start of a process, which knows only what is committed.
func (c *reader) begin(w *world) {
	c.session = &session{id: c.r.restarts, process: &process{w: w}, script: w.script, plan: w.plan, layouts: map[layoutOf]*planner.Layout{}}
	c.begun, c.next, c.resumed, c.from = false, map[stream.Partition]int64{}, map[stream.Partition]bool{}, map[stream.Partition]int64{}
}

func (c *reader) Poll(req engine.Request) (engine.Fetch, error) {
	c.takeBack()
	c.w.now += c.dice.between(1, 300*ms)
	f := engine.Fetch{Now: c.w.now, Saves: c.script.hasSnapshots(), Saved: c.save(req.Save)}
	f.State = c.w.state.Extent()
	if !c.begun {
		c.begun = true
		f.Events = c.take()
		return f, nil
	}
	for _, id := range req.Resume {
		c.resumed[id] = true
	}
	for _, id := range req.Pause {
		c.resumed[id] = false
		c.r.pauses++
	}
	for _, i := range c.dice.Perm(len(c.w.script.sources)) {
		src := c.w.script.sources[i]
		if !c.resumed[src.id] || c.cut && (c.dice.chance(40) || src.slow && c.dice.chance(80)) {
			continue
		}
		end := int64(len(src.entries))
		if c.cut {
			end = min(end, c.next[src.id]+c.dice.between(1, pick[int64](c.dice, 2, 5, 40)))
		}
		if b := c.decode(&cursor{source: src, next: c.next[src.id]}, end); b.Next > 0 {
			f.Batches = append(f.Batches, b)
			c.r.batches++
		}
		c.next[src.id] = end
	}
	return f, nil
}

// save writes snapshots at once.
func (c *reader) save(uploads []*engine.Upload) (saved []engine.Saved) {
	for _, u := range uploads {
		pointer, links := u.Links(c.layout(u.Partition.Topic, false).Stored(), c.w.state.Extent(), c.w.now)
		c.w.state.Append(links...)
		saved = append(saved, engine.Saved{Upload: u, Pointer: pointer})
	}
	return saved
}

// take assigns all partitions.
func (c *reader) take() []engine.Event {
	origin := checkpoint.Origin{Start: c.w.script.spec.Start, Now: c.w.now, UntilEnd: true, Stops: map[stream.Partition]int64{}, Present: map[stream.Partition]bool{}}
	var ids []stream.Partition
	for _, src := range c.w.script.sources {
		ids = append(ids, src.id)
		origin.Stops[src.id], origin.Present[src.id] = int64(len(src.entries)), true
	}
	positions := must(c.w.plan.Locate(ids, c.offsets, origin, look{w: c.w}))
	c.recall(positions)
	c.restoreLayouts(positions)
	for _, pos := range positions {
		c.next[pos.Partition], c.from[pos.Partition] = pos.Checkpoint.Replay, pos.Checkpoint.Replay
		if pos.Checkpoint.Replay < pos.Offset {
			c.r.replays++
		}
	}
	counts := c.w.counts(c.w.now)
	return []engine.Event{engine.Synced{Owned: ids, Counts: counts}, engine.Assigned{Positions: positions, Counts: c.w.plan.Counts(c.offsets, nil)}}
}

func (c *reader) Commit(commit *engine.Commit) (bool, error) {
	c.w.state.Append(commit.State...)
	if c.cut && c.dice.chance(20) {
		c.r.aborts++
		for id, next := range c.next {
			if c.resumed[id] && c.dice.chance(50) {
				c.next[id] = c.dice.between(c.from[id], next+1)
			}
		}
		return false, nil
	}
	for _, o := range commit.Offsets {
		c.offsets[o.Partition] = checkpoint.Committed{Offset: o.At, Epoch: o.Epoch, Metadata: o.Metadata}
	}
	for _, r := range c.forJudge(commit).Results {
		c.results = append(c.results, r.Clone())
	}
	for _, d := range commit.DeadLetters {
		if strings.Contains(d.Reason, "max_groups") {
			c.r.refusals++
		}
		c.letters = append(c.letters, fmt.Sprintf("%v %d %s\n", d.Partition, d.Offset, d.Reason))
	}
	return true, nil
}

// text returns everything that was written: the results of each shard in their order,
// then the dead letters.
func (c *reader) text() string {
	c.r.results += len(c.results)
	slices.SortStableFunc(c.results, func(a, b stream.Result) int {
		if by := cmp.Compare(a.Sink, b.Sink); by != 0 || c.w.script.spec.Shard != spec.ShardPartition {
			return by
		}
		return cmp.Or(cmp.Compare(a.End, b.End), strings.Compare(a.Key, b.Key)) // they may be of several shards
	})
	clear(c.layouts) // The results have their arrays apart, so the encoders must not know them.
	encoders := map[string]*encoder{}
	empty := c.w.plan.Empty()
	var out strings.Builder
	for i := range c.results {
		r := &c.results[i]
		if encoders[r.Sink] == nil {
			encoders[r.Sink] = c.encoder(r.Sink)
		}
		for s, fields := range encoders[r.Sink].out.Sources {
			for len(r.Fields[s]) < len(fields)*len(empty) {
				r.Fields[s] = append(r.Fields[s], empty...) // as the Kafka client does
			}
		}
		c.r.warnings |= r.Warnings
		c.r.arrays += len(r.Arrays)
		arrays := fmt.Sprint(r.Arrays) // It has all digits that tell two numbers apart.
		r.Arrays = nil
		fmt.Fprintf(&out, "%s %s %d %q %x %s\n", r.Sink, r.Key, r.Start, r.Warnings, encoders[r.Sink].Append(nil, r), arrays)
	}
	slices.Sort(c.letters)
	return out.String() + strings.Join(c.letters, "")
}

// encoder knows every field of a sink from the start, whatever was read first.
type encoder struct {
	*avro.Encoder
	out stream.Output
}

func (c *reader) encoder(sink string) *encoder {
	layouts := make([]*planner.Layout, len(c.w.script.spec.Sources))
	for _, src := range c.w.script.sources {
		if c.w.script.sink(src.id.Topic) != sink {
			continue
		}
		l := c.layout(src.id.Topic, true)
		for _, path := range []string{"g", "k", "h"} {
			l.Group(stream.Field{Path: path}, []stream.KeyType{stream.KeyInteger, stream.KeyNumber, stream.KeyBoolean, stream.KeyText})
		}
		layouts[c.w.script.of(src.id.Topic)] = l
	}
	out := must(c.w.plan.Output(layouts))
	must(avro.SinkSchema(sink, c.w.script.spec.Sink, out))
	return &encoder{avro.NewEncoder(1, out, spec.NullsUnion), out}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// difference shows the first line that differs.
func difference(got, want string) string {
	a, b := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("line %d\n got %s\nwant %s", i, a[i], b[i])
		}
	}
	return fmt.Sprintf("%d lines, not %d", len(a), len(b))
}
