package backfill_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// TestRandomRepairs plays what the simulator cannot, because it needs a broker: the revision runs and backfills
// themselves. An operator changes the spec, deletes records and topics, loses offsets and runs backfills, while late
// and bad records keep coming. repairjudge_test.go judges the results. AGGRUN_SEEDS is the number of schedules, and
// AGGRUN_FIRST_SEED the first of them.
func TestRandomRepairs(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("AGGRUN_FIRST_SEED"))
	count := testsize.Seeds(3, 40)
	events := newScheduleEvents(t, count)
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint("seed ", seed), world.Virtually(func(t *testing.T) {
			r := &repairs{
				World:       world.New(t, 1, map[string]int32{"t1": 1, "t2": 1}),
				Rand:        rand.New(rand.NewPCG(uint64(seed), 27)),
				extras:      rand.New(rand.NewPCG(uint64(seed), 28)),
				withdrawals: rand.New(rand.NewPCG(uint64(seed), 29)),
				events:      events,
				spec:        repairSpec{group: "id", hours: 1, second: true},
				logs:        map[string][]*repairRecord{},
				judged:      map[string]int{},
				table:       map[world.Row]repaired{},
				writtenBy:   map[time.Time]repairSpec{},
			}
			for turn := 0; turn < 10 && !t.Failed(); turn++ {
				r.turn()
			}
			if t.Failed() {
				t.Log(strings.Join(r.story, "\n"))
			}
		}))
	}
}

// repairSpec is a version of the spec.
type repairSpec struct {
	group     string
	hours     int  // the size of windows
	least     int  // where leaves out smaller values of x
	second    bool // it reads t2 beside t1
	respelled bool
}

func (s repairSpec) text() string {
	topics, where := "t1", fmt.Sprint("x >= ", s.least)
	if s.second {
		topics = "[t1, t2]"
	}
	if s.respelled {
		where = "(" + where + ")"
	}
	return fmt.Sprintf(`pipelines: {p: {source: {topics: %s, format: json, where: "%s"}, group_by: %s, window: {size: %dh, grace: 1s}, operations: sum, sink: {topic: out, partitions: 1}, updates: {revise: 5d}}}`,
		topics, where, s.group, s.hours)
}

// keeps reports whether results of an older version keep their rows, groups and windows under this one.
func (s repairSpec) keeps(old repairSpec) bool {
	return s.group == old.group && s.hours == old.hours && s.least == old.least && (s.second || !old.second)
}

func (s repairSpec) reads(topic string) bool { return s.second || topic == "t1" }

// repairRecord is a record that was written.
type repairRecord struct {
	topic  string
	at     time.Time
	device int
	x      int
	gone   bool

	isOfDeletedTopic bool
}

// rowOf returns the result in which a version counts a record, and false if it leaves the record out.
func (s repairSpec) rowOf(r *repairRecord) (world.Row, bool) {
	size := time.Duration(s.hours) * time.Hour
	key := fmt.Sprintf(`["d%d"]`, r.device)
	if s.group == "site" {
		key = fmt.Sprintf(`["s%d"]`, r.device/2)
	}
	start := r.at.Truncate(size).UTC()
	return world.Row{Start: start, End: start.Add(size), Key: key}, r.x >= s.least && s.reads(r.topic)
}

// repairs is one schedule.
type repairs struct {
	*world.World
	*rand.Rand
	extras *rand.Rand // decides on bad records and on backfills of all windows
	events *scheduleEvents
	story  []string // is printed if the schedule fails

	withdrawals *rand.Rand // decides which backfills of all windows have --withdraw

	spec       repairSpec
	records    []*repairRecord // the good ones
	badRecords []*repairRecord
	logs       map[string][]*repairRecord // by topic, in the order of offsets

	judged    map[string]int           // how many records of each topic have been judged
	table     map[world.Row]repaired   // the updates topic, as a database has it
	writtenBy map[time.Time]repairSpec // by the end of the window
	closed    time.Time                // the end of the last window that was written

	// disturbedAt is the time of the last run that has met a loss of records, offsets or a topic, or that has read a
	// truncated log again. It is zero if there was none.
	disturbedAt time.Time
}

func (r *repairs) tell(format string, args ...any) {
	r.story = append(r.story, time.Now().UTC().Format("15:04 ")+fmt.Sprintf(format, args...))
}

func (r *repairs) extraOneIn(n int) bool { return r.extras.IntN(n) == 0 }

// turn lets two hours pass, runs the worker, and may run a backfill.
func (r *repairs) turn() {
	for range 8 {
		r.write(time.Now())
		if !time.Now().Before(r.closed) && r.extraOneIn(40) {
			r.writeBad()
		}
		time.Sleep(15 * time.Minute)
	}
	hasLostOffsets := !r.closed.IsZero() && r.meddle()
	late := r.writeLate()
	log := r.runWorker(hasLostOffsets)
	r.judgeRevised(late, log, hasLostOffsets)
	if r.extraOneIn(4) {
		r.backfillAll()
	}
}

// runWorker runs the worker to the end of the logs, judges what it has written, and returns its log.
func (r *repairs) runWorker(resumes bool) string {
	log := program.MustRun(r.World, r.spec.text(), func(c *kafka.Config) {
		c.Accept = true
		c.FromSink = resumes
	})
	r.tell("a run of %+v:\n%s", r.spec, log)
	r.judgeRun()
	return log
}

func (r *repairs) writeBad() {
	record := &repairRecord{topic: []string{"t1", "t2"}[r.extras.IntN(2)], at: time.Now()}
	r.PutTexts(record.topic, 0, record.at, "garbage")
	r.logs[record.topic] = append(r.logs[record.topic], record)
	r.badRecords = append(r.badRecords, record)
}

func (r *repairs) write(at time.Time) *repairRecord {
	record := &repairRecord{topic: []string{"t1", "t2"}[r.IntN(2)], at: at, device: r.IntN(4), x: r.IntN(3)}
	r.PutTexts(record.topic, 0, at, fmt.Sprintf(`{"id":"d%d","site":"s%d","x":%d}`, record.device, record.device/2, record.x))
	r.logs[record.topic] = append(r.logs[record.topic], record)
	r.records = append(r.records, record)
	return record
}

// writeLate writes a few records into windows that are written.
func (r *repairs) writeLate() (late []*repairRecord) {
	if r.closed.IsZero() {
		return nil
	}
	for range r.IntN(4) {
		span := r.closed.Sub(r.records[0].at)
		record := r.write(r.records[0].at.Add(time.Duration(r.Int64N(int64(span)))))
		r.tell("a late record of d%d at %s in %s", record.device, record.at.Format("15:04"), record.topic)
		late = append(late, record)
	}
	return late
}

// meddle does one thing that an operator might, and reports whether that has cost the group its offsets.
func (r *repairs) meddle() (hasLostOffsets bool) {
	oldSpec := r.spec
	topic := []string{"t1", "t2"}[r.IntN(2)]
	switch r.IntN(14) {
	case 0:
		r.spec.group = map[string]string{"id": "site", "site": "id"}[r.spec.group]
	case 1:
		r.spec.hours = 3 - r.spec.hours
	case 2:
		r.spec.least = 1 - r.spec.least
	case 3:
		r.spec.second = !r.spec.second
	case 4:
		r.spec.respelled = !r.spec.respelled
	case 5, 6:
		r.remove(topic, r.IntN(len(r.logs[topic])+1))
	case 7:
		r.remove(topic, len(r.logs[topic]))
	case 8:
		r.remove("t2", len(r.logs["t2"]))
		r.MakeAnew("t2")
		r.disturb("t2 is recreated")
		for _, record := range r.logs["t2"] {
			record.isOfDeletedTopic = true
		}
		r.logs["t2"] = nil
	case 9:
		loseOffsets(r.World)
		r.disturb("the offsets are lost")
		return true
	case 10, 11:
		r.slowBackfill()
	}
	readsLogsAgain := r.spec != oldSpec && slices.ContainsFunc(slices.Concat(r.records, r.badRecords), isGone)
	if r.spec.second != oldSpec.second || readsLogsAgain {
		r.disturb("the spec changes")
	}
	if r.spec != oldSpec && r.hasYoungTopic() {
		r.disturb("the spec changes, so the checkpoints no longer show that a young topic was not recreated")
	}
	return false
}

// hasYoungTopic reports whether some topic has no record in the window of the first result, just like a recreated one.
func (r *repairs) hasYoungTopic() bool {
	firstResult := r.Upserts("out")[0]
	isAsOld := func(record *repairRecord) bool { return record.at.Before(firstResult.End) }
	return !slices.ContainsFunc(r.logs["t1"], isAsOld) || !slices.ContainsFunc(r.logs["t2"], isAsOld)
}

// disturb notes a fault that the next run meets.
func (r *repairs) disturb(what string) {
	r.tell("%s", what)
	r.disturbedAt = time.Now().Add(time.Minute) // The run takes some seconds, and allows for clocks that differ.
}

// remove deletes the records of a topic before an offset.
func (r *repairs) remove(topic string, before int) {
	gone := slices.IndexFunc(r.logs[topic], func(record *repairRecord) bool { return !record.gone })
	if gone < 0 || before <= gone {
		return
	}
	r.DeleteBefore(topic, min(int64(before), r.End(stream.Partition{Topic: topic})))
	for _, record := range r.logs[topic][:before] {
		record.gone = true
	}
	r.disturb(fmt.Sprint(topic, " is cut at ", before))
}

// slowBackfill runs a backfill, which the worker overtakes with late records. The operator limits it to the windows
// that the present spec has written.
func (r *repairs) slowBackfill() {
	from := r.closed
	for r.writtenBy[from] == r.spec {
		from = from.Add(-time.Duration(r.spec.hours) * time.Hour)
	}
	r.writeLate()
	inTime := slices.Clone(r.records)
	var once atomic.Bool
	overtake := func(p backfill.Progress) {
		if strings.HasPrefix(p.Step, "3/3") && !once.Swap(true) {
			r.writeLate()
			r.writeLate()
			r.runWorker(false)
		}
	}
	report, _ := r.overwrite(backfill.Request{From: from, To: r.closed, Progress: overtake}, nil)
	r.judgeBackfill(report, inTime)
}

// overwrite runs a backfill with --overwrite. completeFrom is nil, or the value of --complete-from.
func (r *repairs) overwrite(request backfill.Request, completeFrom *time.Time) (report backfill.Report, log string) {
	request.Mode = backfill.Overwrite
	report, log, err := program.Backfill(r.World, r.spec.text(), request, func(c *kafka.Config) { c.CompleteFrom = completeFrom })
	r.tell("a backfill from %v, complete from %v: %+v\n%s", request.From, completeFrom, report, log)
	if err != nil && !strings.Contains(err.Error(), "window") {
		r.T.Fatal(err)
	}
	return report, log
}

// backfillAll backfills all windows, whichever spec has written them, and then does the same again. Half of the time,
// the operator knows from when on the source is complete, and says so.
func (r *repairs) backfillAll() {
	request := backfill.Request{To: r.closed, Withdraw: r.withdrawals.IntN(2) == 0}
	if now := time.Now(); now.Before(r.closed) {
		request.To = now
	}
	var completeFrom *time.Time
	if r.extraOneIn(2) {
		completeFrom = new(r.afterLostRecords())
	}
	report, log := r.overwrite(request, completeFrom)
	r.judgeBackfill(report, r.records)
	r.events.note("a backfill that keeps a window whose total would fall", strings.Contains(log, "has found fewer records for"))
	r.events.note("a backfill that withdraws results", report.Withdrawn > 0)
	if request.Withdraw && r.disturbedAt.IsZero() {
		r.judgeNoLeftovers(request.To, log)
	}
	switch {
	case completeFrom != nil:
		r.judgeRepaired(*completeFrom, request.To)
	case r.disturbedAt.IsZero():
		r.judgeRepaired(time.Time{}, request.To)
	}

	r.overwrite(request, completeFrom)
	if again := slices.Concat(r.news("out"), r.news("out-updates")); len(again) > 0 {
		r.T.Errorf("the same backfill writes again: %+v", again)
	}
}

// afterLostRecords returns the first boundary of all window sizes that no lost record is at or after.
func (r *repairs) afterLostRecords() time.Time {
	const longest = 2 * time.Hour
	after := r.records[0].at.Truncate(longest)
	for _, record := range slices.Concat(r.records, r.badRecords) {
		if record.gone && !record.at.Before(after) {
			after = record.at.Truncate(longest).Add(longest)
		}
	}
	return after
}
