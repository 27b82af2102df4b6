package kafka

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

	"github.com/aggrun/aggrun/internal/testsize"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// TestRandomRepairs plays what the simulator cannot, because it needs a broker: the revision runs and backfills
// themselves. An operator changes the spec, deletes records and topics, loses offsets and runs slow backfills, while
// late records keep coming. The judge knows every record that was ever written, and reads the updates topic as a
// database would. AGGRUN_SEEDS is the number of schedules, and AGGRUN_FIRST_SEED the first of them.
func TestRandomRepairs(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("AGGRUN_FIRST_SEED"))
	seeds := []int{1230} // In this one, a second backfill lowered the updates topic while the sink kept its result.
	for i := range testsize.Seeds(3, 40) {
		seeds = append(seeds, first+i)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), virtually(func(t *testing.T) {
			r := &repairs{
				world: newWorld(t, 1, map[string]int32{"t1": 1, "t2": 1}), Rand: rand.New(rand.NewPCG(uint64(seed), 27)),
				logs: map[string][]*repairRecord{}, table: map[row]int64{}, writtenBy: map[time.Time]repairSpec{}, spec: repairSpec{group: "id", hours: 1, second: true},
			}
			for turn := 0; turn < 10 && !t.Failed(); turn++ {
				r.turn()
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
	return fmt.Sprintf(`pipelines: {p: {source: {topics: %s, format: json, where: "%s"}, group_by: %s, window: %dh, operations: sum, sink: {topic: out, partitions: 1}, updates: {revise: 5d}}}`,
		topics, where, s.group, s.hours)
}

// keeps reports whether results of an older version keep their rows, groups and windows under this one.
func (s repairSpec) keeps(old repairSpec) bool {
	return s.group == old.group && s.hours == old.hours && s.least == old.least && (s.second || !old.second)
}

// repairRecord is a record that was written.
type repairRecord struct {
	topic  string
	at     time.Time
	device int
	x      int
	gone   bool
}

// rowOf returns the result in which a version counts a record, and false if it leaves the record out.
func (s repairSpec) rowOf(r *repairRecord) (row, bool) {
	size := time.Duration(s.hours) * time.Hour
	key := fmt.Sprintf(`["d%d"]`, r.device)
	if s.group == "site" {
		key = fmt.Sprintf(`["s%d"]`, r.device/2)
	}
	start := r.at.Truncate(size).UTC()
	return row{start, start.Add(size), key}, r.x >= s.least && (s.second || r.topic == "t1")
}

type repairs struct {
	*world
	*rand.Rand
	spec    repairSpec
	records []*repairRecord
	logs    map[string][]*repairRecord // by topic, in the order of offsets

	judged    int                      // records of the updates topic
	table     map[row]int64            // as a database has it
	writtenBy map[time.Time]repairSpec // by the end of the window
	closed    time.Time                // the end of the last window that was written
}

// turn lets two hours pass, and ends with a run of the worker.
func (r *repairs) turn() {
	for range 8 {
		r.write(time.Now())
		time.Sleep(15 * time.Minute)
	}
	var flags []func(*Config)
	if !r.closed.IsZero() {
		flags = r.meddle()
	}
	late := r.writeLate()
	log := r.mustRun(r.spec.text(), append(flags, func(c *Config) { c.Accept = true })...)
	r.judgeRun()
	if flags != nil { // after a resume, records that were in the log cannot be told from those that were counted
		return
	}
	for _, record := range late {
		result, counts := r.spec.rowOf(record)
		if counts && !record.gone && r.table[result] != r.truth(result) && !strings.Contains(log, "not revised") && !r.neverWritten(result) {
			r.t.Errorf("%v has %d of %d records, and the log does not say why:\n%s", result, r.table[result], r.truth(result), log)
		}
	}
}

// neverWritten reports whether a window was skipped, or has a record that no run could read.
func (r *repairs) neverWritten(result row) bool {
	_, written := r.writtenBy[result.end]
	return !written || slices.ContainsFunc(r.records, func(record *repairRecord) bool {
		of, _ := r.spec.rowOf(record)
		return record.gone && of.end.Equal(result.end)
	})
}

func (r *repairs) write(at time.Time) *repairRecord {
	record := &repairRecord{topic: []string{"t1", "t2"}[r.IntN(2)], at: at, device: r.IntN(4), x: r.IntN(3)}
	r.putTexts(record.topic, 0, at, fmt.Sprintf(`{"id":"d%d","site":"s%d","x":%d}`, record.device, record.device/2, record.x))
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
		late = append(late, r.write(r.records[0].at.Add(time.Duration(r.Int64N(int64(span))))))
	}
	return late
}

// meddle does one thing that an operator might, and returns the flags that the next run needs.
func (r *repairs) meddle() (flags []func(*Config)) {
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
		r.makeAnew("t2")
		r.logs["t2"] = nil
	case 9:
		r.loseOffsets()
		return []func(*Config){resumeFromSink}
	case 10, 11:
		r.slowBackfill()
	}
	return nil
}

// remove deletes the records of a topic before an offset.
func (r *repairs) remove(topic string, before int) {
	gone := slices.IndexFunc(r.logs[topic], func(record *repairRecord) bool { return !record.gone })
	if gone < 0 || before <= gone {
		return
	}
	r.deleteBefore(topic, min(int64(before), r.end(stream.Partition{Topic: topic})))
	for _, record := range r.logs[topic][:before] {
		record.gone = true
	}
}

// slowBackfill runs a backfill, which the worker overtakes with late records. The operator limits it to the windows
// that the present spec has written.
func (r *repairs) slowBackfill() {
	from := r.closed
	for r.writtenBy[from] == r.spec {
		from = from.Add(-time.Duration(r.spec.hours) * time.Hour)
	}
	r.writeLate()
	var once atomic.Bool
	request := BackfillRequest{From: from, To: r.closed, Mode: BackfillOverwrite, Progress: func(p BackfillProgress) {
		if strings.HasPrefix(p.Step, "3/3") && !once.Swap(true) {
			r.writeLate()
			r.writeLate()
			r.mustRun(r.spec.text(), func(c *Config) { c.Accept = true })
			r.judgeRun()
		}
	}}
	report, log, err := r.backfill(r.spec.text(), request)
	if err != nil && !strings.Contains(err.Error(), "window") {
		r.t.Fatal(err)
	}
	for _, u := range r.news() {
		if u.count < r.table[u.row] && (report.Fewer == 0 || !r.neverWritten(u.row)) {
			r.t.Errorf("a backfill has lowered %v from %d to %d: %+v\n%s", u.row, r.table[u.row], u.count, report, log)
		}
		r.table[u.row] = u.count
	}
}

// news returns the records of the updates topic that have not been judged.
func (r *repairs) news() []upsert {
	all := r.upserts("out-updates")
	news := all[r.judged:]
	r.judged = len(all)
	return news
}

// judgeRun judges what a run of the worker has written.
func (r *repairs) judgeRun() {
	for _, u := range r.news() {
		by, written := r.writtenBy[u.end]
		switch {
		case !u.revised:
			r.writtenBy[u.end] = r.spec
			r.closed = u.end
		case written && !r.spec.keeps(by):
			r.t.Errorf("%v was written by %+v, and is revised by %+v", u.row, by, r.spec)
		case u.count < r.table[u.row]:
			r.t.Errorf("a revision has lowered %v from %d to %d", u.row, r.table[u.row], u.count)
		case u.count > r.truth(u.row):
			r.t.Errorf("a revision has given %v %d of %d records", u.row, u.count, r.truth(u.row))
		}
		r.table[u.row] = u.count
	}
}

// truth counts the records that belong in a result, also those that are gone.
func (r *repairs) truth(result row) (n int64) {
	for _, record := range r.records {
		if of, counts := r.spec.rowOf(record); counts && of == result {
			n++
		}
	}
	return n
}
