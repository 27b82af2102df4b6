package engine

import (
	"cmp"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
)

// noon is the clock time at which a scene begins, in seconds. It is a full hour.
const noon = 1_800_000_000

// delivery is a record that reaches a partition. Its times are in seconds after noon.
type delivery struct {
	partition     int32
	time, arrival int64
}

// producer returns a record for each second in [from, to), which arrives when the function says.
func producer(partition int32, from, to int64, arrival func(time int64) int64) (all []delivery) {
	for second := from; second < to; second++ {
		all = append(all, delivery{partition, second, arrival(second)})
	}
	return all
}

func promptly(time int64) int64 { return time }

// heldUp delivers the records of a pause when it ends.
func heldUp(from, length int64) func(int64) int64 {
	return func(time int64) int64 {
		if time >= from && time < from+length {
			return from + length
		}
		return time
	}
}

// scene is a client with one topic and a clock that moves by a quarter of a second with each poll.
type scene struct {
	t      *testing.T
	plan   *planner.Plan
	worker *Worker
	now    int64 // ns
	logs   [][]delivery

	assignment []Event
	read       map[stream.Partition]int64 // the next offset of each partition
	fetching   map[stream.Partition]bool
	offsets    map[stream.Partition]Offset // the last commit

	counted       int64           // the records in all results
	writtenAt     map[int64]int64 // by the end of a window, when it was written; both in seconds after noon
	longestReplay int64
}

// newScene starts a worker for a pipeline with some further settings.
func newScene(t *testing.T, settings string, partitions int, producers ...[]delivery) *scene {
	s := &scene{
		t: t, now: noon * 1e9, logs: make([][]delivery, partitions),
		offsets: map[stream.Partition]Offset{}, writtenAt: map[int64]int64{},
	}
	s.plan = testkit.Parsed(t, "pipelines: {p: {source: {topics: t, format: json}, operations: [median], "+settings+"}}")
	all := slices.Concat(producers...)
	slices.SortStableFunc(all, func(a, b delivery) int { return cmp.Compare(a.arrival, b.arrival) })
	for _, d := range all {
		s.logs[d.partition] = append(s.logs[d.partition], d)
	}
	s.restart(func(*checkpoint.Position) {})
	return s
}

// restart replaces the worker by one that continues from the last commit, at positions that change may alter.
func (s *scene) restart(change func(*checkpoint.Position)) {
	var owned []stream.Partition
	var positions []checkpoint.Position
	s.read = map[stream.Partition]int64{}
	s.fetching = map[stream.Partition]bool{}
	for i := range s.logs {
		id := stream.Partition{Topic: "t", ID: int32(i)}
		pos := checkpoint.Position{Partition: id, Stop: stream.None, End: s.end(id), Checkpoint: checkpoint.Checkpoint{
			Fingerprint: s.plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
		}}
		if commit, ok := s.offsets[id]; ok {
			pos.Offset, pos.Committed, pos.Metadata, pos.Checkpoint = commit.At, true, commit.Metadata, s.decode(commit)
		}
		change(&pos)
		s.read[id] = pos.Checkpoint.Replay
		owned = append(owned, id)
		positions = append(positions, pos)
	}
	s.assignment = []Event{Synced{Owned: owned, Counts: map[string]int32{"t": int32(len(s.logs))}}, Assigned{Positions: positions}}
	s.worker = NewWorker(s.plan, s, false)
}

func (s *scene) decode(commit Offset) checkpoint.Checkpoint {
	stored, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.At)
	if err != nil {
		s.t.Fatal(err)
	}
	return stored
}

func (s *scene) seconds() int64 { return s.now/1e9 - noon }

func (s *scene) end(id stream.Partition) stream.End {
	arrived, _ := slices.BinarySearchFunc(s.logs[id.ID], s.seconds()+1, func(d delivery, second int64) int {
		return cmp.Compare(d.arrival, second)
	})
	return stream.End{Stable: int64(arrived), High: int64(arrived), Asked: s.now}
}

// batch returns up to 2,000 records of a partition from an offset on.
func (s *scene) batch(id stream.Partition, from int64) *stream.Batch {
	end := s.end(id)
	var events []testkit.Event
	for _, d := range s.logs[id.ID][from:min(end.High, from+2000)] {
		events = append(events, testkit.Event{At: (noon + d.time) * 1e9, Numbers: map[string]float64{"v": 1}})
	}
	b := testkit.BatchOf(s.plan, id, from, events, "v")
	b.End = end
	return b
}

func (s *scene) Poll(r Request) (Fetch, error) {
	s.now += 250e6
	f := Fetch{Now: s.now, Events: s.assignment, Ends: map[stream.Partition]stream.End{}}
	s.assignment = nil
	for _, id := range r.Resume {
		s.fetching[id] = true
	}
	for _, id := range r.Pause {
		s.fetching[id] = false
	}
	for _, id := range r.Ends {
		f.Ends[id] = s.end(id)
	}
	for _, id := range slices.SortedFunc(maps.Keys(s.fetching), stream.Partition.Compare) {
		if s.fetching[id] && s.read[id] < s.end(id).High {
			b := s.batch(id, s.read[id])
			s.read[id] = b.Next
			f.Batches = append(f.Batches, *b)
		}
	}
	return f, nil
}

func (s *scene) Commit(c *Commit) (bool, error) {
	for i := range c.Results {
		s.counted += c.Results[i].Count
		s.writtenAt[c.Results[i].End/1e9-noon] = s.seconds()
	}
	var replay int64
	for _, commit := range c.Offsets {
		s.offsets[commit.Partition] = commit
		replay += commit.At - s.decode(commit).Replay
	}
	s.longestReplay = max(s.longestReplay, replay)
	return true, nil
}

func (s *scene) step() {
	s.t.Helper()
	if err := s.worker.Step(); err != nil {
		s.t.Fatal(err)
	}
}

// runUntil steps the worker up to a second after noon.
func (s *scene) runUntil(second int64) {
	s.t.Helper()
	for s.seconds() < second {
		s.step()
	}
}

// expectWritten checks that the window which ends at a second was written within 3 s from another one.
func (s *scene) expectWritten(end, from int64) {
	s.t.Helper()
	if at, ok := s.writtenAt[end]; !ok || at < from || at > from+3 {
		s.t.Errorf("the window up to %d s was written at %d s (%t), and is due at %d s", end, at, ok, from)
	}
}

func TestDelayedRecordsAreCountedByDefault(t *testing.T) {
	flushing := func(phase int64) func(int64) int64 {
		return func(time int64) int64 { return (time+10-phase)/10*10 + phase }
	}
	copied := func(at int64) func(int64) int64 { return func(int64) int64 { return at } }
	for name, c := range map[string]struct {
		window     string
		partitions int
		producers  [][]delivery
	}{
		"the only producer is held up": {"1h", 1, [][]delivery{producer(0, 3480, 3720, heldUp(3585, 30))}},
		"one of two partitions is held up": {"1s", 2, [][]delivery{
			producer(0, 0, 240, promptly), producer(1, 0, 240, heldUp(100, 30)),
		}},
		"one of two partitions is held up for almost two minutes": {"1s", 2, [][]delivery{
			producer(0, 0, 240, promptly), producer(1, 0, 240, heldUp(100, 118)),
		}},
		"one of two producers in a partition is slower": {"1s", 1, [][]delivery{
			producer(0, 0, 240, promptly), producer(0, 0, 240, func(time int64) int64 { return time + 3 }),
		}},
		"three agents in a partition flush every 10 s": {"10s", 1, [][]delivery{
			producer(0, 0, 240, flushing(2)), producer(0, 0, 240, flushing(5)), producer(0, 0, 240, flushing(8)),
		}},
		"a mirror begins its second partition later": {"1m", 2, [][]delivery{
			producer(0, -7200, 0, copied(5)), producer(1, -7200, 0, copied(10)),
		}},
		"a mirror begins just before the empty topic would be idle": {"1m", 2, [][]delivery{
			producer(0, -7200, 0, copied(117)), producer(1, -7200, 0, copied(127)),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, "window: "+c.window, c.partitions, c.producers...)
			produced := int64(len(slices.Concat(c.producers...)))
			for s.counted < produced && s.seconds() < 3*3600 {
				s.step()
			}
			if s.counted != produced {
				t.Errorf("counted %d of %d records", s.counted, produced)
			}
		})
	}
}

// The default idle overlaps with grace, and one that the spec sets is added to it.
func TestWhenTheLastWindowOfASilentTopicIsWritten(t *testing.T) {
	for settings, wait := range map[string]time.Duration{
		"window: 1s":                                2 * time.Minute,
		"window: 1m":                                2 * time.Minute,
		"window: {size: 1m, grace: 5s}":             2 * time.Minute,
		"window: {size: 1m, grace: 5m}":             5 * time.Minute,
		"window: 1m, idle: 2m":                      4 * time.Minute,
		"window: {size: 1m, grace: 1s}, idle: 10s":  11 * time.Second,
		"window: {size: 1s, grace: 30s}, idle: 10s": 40 * time.Second,
	} {
		t.Run(settings, func(t *testing.T) {
			s := newScene(t, settings, 2, producer(0, 0, 60, promptly))
			s.runUntil(500)
			s.expectWritten(60, 60+int64(wait.Seconds()))
		})
	}
}

func TestTheDefaultGraceDependsOnTheWindow(t *testing.T) {
	for window, grace := range map[string]int64{"5s": 30, "10s": 120, "{size: 10s, advance: 1s}": 120} {
		s := newScene(t, "window: "+window, 1, producer(0, 0, 300, promptly))
		s.runUntil(300)
		s.expectWritten(60, 60+grace)
	}
}

// A new device that is an hour behind begins to send to an empty partition, after windows have been written without it.
func TestWindowsDoNotWaitForAPartitionWithOnlyLateRecords(t *testing.T) {
	for settings, c := range map[string]struct{ begins, grace int64 }{
		"window: {size: 10s, grace: 1s}, idle: 10s": {25, 1},
		"window: 10s": {150, 120},
	} {
		t.Run(settings, func(t *testing.T) {
			slow := producer(1, c.begins-3600, 900-3600, func(time int64) int64 { return time + 3600 })
			s := newScene(t, settings, 2, producer(0, 0, 900, promptly), slow)
			s.runUntil(400)
			s.expectWritten(250, 250+c.grace)
			if late := s.worker.Totals()[stream.Partition{Topic: "t", ID: 1}].Late; late < 390-c.begins {
				t.Errorf("%d records of the slow device are late", late)
			}

			s.restart(func(*checkpoint.Position) {})
			s.runUntil(900)
			s.expectWritten(700, 700+c.grace)
		})
	}
}

// A mirror stalls for longer than idle, and then copies twice as fast as the records came.
func TestWindowsWaitForAPartitionThatCatchesUp(t *testing.T) {
	mirrored := producer(1, 0, 900, func(time int64) int64 {
		if time < 100 {
			return time
		}
		return max(time, 400+(time-100)/2)
	})
	s := newScene(t, "window: 10s", 2, producer(0, 0, 900, promptly), mirrored)
	s.runUntil(1200)
	const writtenDuringTheStall = 400 - 120 - 100
	if lost := 1800 - s.counted; lost > writtenDuringTheStall {
		t.Errorf("%d records are lost, so windows were written while the mirror was catching up", lost)
	}
}

// The worker restarts every 100 s, which is sooner than the default idle ends.
func TestRestartsDoNotWaitAgainForAPartitionThatWasIdle(t *testing.T) {
	s := newScene(t, "window: 10s", 2, producer(0, 0, 900, promptly), producer(1, 0, 1, promptly))
	for second := int64(200); second < 900; second += 100 {
		s.runUntil(second)
		s.restart(func(*checkpoint.Position) {})
	}
	s.expectWritten(530, 650)
}

// The whole topic is silent from 100 s to 500 s, and one of its partitions is then held up for 90 s.
func TestARestartDoesNotCutTheWaitAfterASilenceShort(t *testing.T) {
	for _, restartAt := range []int64{400, 520} {
		s := newScene(t, "window: 1s", 2, producer(0, 0, 100, promptly), producer(1, 0, 100, promptly),
			producer(0, 500, 700, promptly), producer(1, 500, 700, heldUp(500, 90)))
		s.runUntil(restartAt)
		s.restart(func(*checkpoint.Position) {})
		s.runUntil(900)
		if s.counted != 600 {
			t.Errorf("with a restart at %d s, %d of 600 records are counted", restartAt, s.counted)
		}
	}
}

// The silence of a partition begins when the worker starts, and not when it reaches that partition's last old record.
func TestABacklogWaitsOnlyOnceForPartitionsThatEndInIt(t *testing.T) {
	const length = 120_000
	atStart := func(int64) int64 { return 0 }
	producers := [][]delivery{producer(0, -length, 0, atStart)}
	for i := range int64(4) {
		producers = append(producers, producer(int32(i+1), -length, -length+(i+1)*length/5, atStart))
	}
	s := newScene(t, "window: 1s", 5, producers...)
	s.runUntil(240)
	if _, isWritten := s.writtenAt[-60]; !isWritten {
		t.Errorf("after four minutes, only %d of %d windows are written", len(s.writtenAt), length)
	}
}
