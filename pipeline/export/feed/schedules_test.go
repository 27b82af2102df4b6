package feed

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/table"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file plays random schedules. Between any two requests of a feed, workers and backfills may write further versions,
// another worker may export, the database may be restored, and the request may fail. The table has to end up with the
// last version of each result, and no row may go back to an earlier version on the way.
//
// The schedules leave out what the manual says the export cannot put in order: partitions that are added a second time,
// and an updates topic that the export has never known of.

// result is the truth about one window of one group.
type result struct {
	version
	status      stream.Status // 0 before the first version
	isWithdrawn bool
	// partitions has, for each topic, the partitions with versions that have not been withdrawn.
	partitions map[string][]int32
}

type schedule struct {
	*world
	dice    *rand.Rand
	results []*result
	counts  map[int]*result // the result of each version; every version has a count of its own

	with, without table.Target
	hasUpdates    bool
	hasTwins      bool // a backfill has written to both topics
	hasGrown      bool
	backup        *database
	newest        map[*result]int // the highest count that each row has had since the last restore
	isNested      bool            // the other worker is exporting
	other         *Feed
	acting        table.Target // of the worker that is sending a request
}

func TestSchedules(t *testing.T) {
	with := targetWith(t, "group_by: g, window: 1h, updates: {every: 1s, revise: 1d}")
	without := targetWith(t, "group_by: g, window: 1h")
	for seed := range testsize.Seeds(10, 200) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &schedule{world: newWorld(t), dice: rand.New(rand.NewPCG(uint64(seed), 0)), with: with, without: without}
				s.play()
			})
		})
	}
}

func (s *schedule) oneIn(n int) bool { return s.dice.IntN(n) == 0 }

func (s *schedule) target() table.Target {
	if s.hasUpdates {
		return s.with
	}
	return s.without
}

func (s *schedule) play() {
	s.counts = map[int]*result{}
	s.newest = map[*result]int{}
	s.hasUpdates = s.oneIn(2)
	s.fetchSize = 1 + s.dice.IntN(12)
	s.changed = s.judgeChange
	for group := range 6 {
		for window := range 2 {
			v := ofHour(fmt.Sprintf("[%d]", group), window, 0)
			s.results = append(s.results, &result{version: v, partitions: map[string][]int32{}})
		}
	}
	// An export that is added later does not know the updates topics that the spec no longer has.
	if s.hasUpdates && s.oneIn(2) {
		s.export(s.with)
	}
	for range s.dice.IntN(2) * s.dice.IntN(80) {
		s.step()
	}

	s.meddle = s.meddleAtRandom
	var f *Feed
	for range 25 {
		f = s.advance(f)
		for range s.dice.IntN(2) * s.dice.IntN(15) { // The database is down, or the worker is frozen.
			s.step()
		}
	}
	s.settle(f)
	s.rewindAtRandom()
}

// rewindAtRandom deletes some rows, which a rewind has to bring back whatever happens meanwhile. Rows pass through their
// earlier versions during a rewind, so only its end is judged.
func (s *schedule) rewindAtRandom() {
	deleted := byte(s.dice.IntN(3))
	maps.DeleteFunc(s.rows, func(key rowKey, _ Row) bool { return key.id[0]%3 == deleted })
	s.rewind()
	s.changed = func(Row) {}
	s.meddle = s.meddleAtRandom
	var f *Feed
	for range 5 {
		f = s.advance(f)
	}
	s.settle(f)
}

// settle lets a worker catch up in peace, and judges the table.
func (s *schedule) settle(f *Feed) {
	s.meddle = func() error { return nil }
	clear(s.hidden)
	for range 3 {
		f = s.advance(f)
	}
	s.judgeEnd()
}

// advance lets a worker open a feed if it has none, and run one round. It returns nil if that fails.
func (s *schedule) advance(f *Feed) *Feed {
	var err error
	hasOldSpec := f != nil && f.Target.Updates != s.target().Updates
	if f == nil || hasOldSpec && !s.isNested {
		s.acting = s.target()
		f, err = s.open(s.acting)
	} else {
		s.acting = f.Target
	}
	if err == nil {
		err = f.CatchUp(s.t.Context())
	}
	if err == nil {
		err = f.Verify(s.t.Context())
	}
	if errors.Is(err, ErrStale) || errors.Is(err, errLost) {
		return nil
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return f
}

func (s *schedule) meddleAtRandom() error {
	switch {
	case s.oneIn(150):
		return errLost
	case s.oneIn(150) && !s.isNested:
		acting := s.acting
		s.isNested = true
		s.other = s.advance(s.other)
		s.isNested = false
		s.acting = acting
	case s.oneIn(6):
		s.step()
	}
	if s.hasTwins && s.acting.Updates == "" && !knowsUpdates(s.database) {
		return errLost // The deployment that has added updates was finished before the backfill.
	}
	return nil
}

func knowsUpdates(d database) bool {
	_, isStored := d.positions[stream.Partition{Topic: updatesTopic}]
	return isStored
}

// step does one thing to the topics or the database.
func (s *schedule) step() {
	switch {
	case s.oneIn(40) && !s.hasGrown:
		s.hasGrown = true
		s.topics[sinkTopic] = Topic{ID: "a", Partitions: 5 + s.dice.IntN(4)}
		s.topics[updatesTopic] = Topic{ID: "b", Partitions: 4 + s.dice.IntN(5)}
	case s.oneIn(20) && (!s.hasUpdates || knowsUpdates(s.database)):
		s.hasUpdates = !s.hasUpdates
	case s.oneIn(30):
		backup := s.clone()
		s.backup = &backup
	case s.oneIn(40) && s.backup != nil && (knowsUpdates(*s.backup) || s.hasUpdates):
		s.database = s.backup.clone()
		clear(s.newest)
	case s.oneIn(5):
		clear(s.hidden)
	case s.oneIn(15):
		id := stream.Partition{Topic: []string{sinkTopic, updatesTopic}[s.dice.IntN(2)], ID: s.dice.Int32N(4)}
		s.hidden[id] = s.endOf(id).Stable
	default:
		s.writeVersion(s.results[s.dice.IntN(len(s.results))])
	}
}

// writeVersion writes the next version of a result, as a worker or a backfill would.
func (s *schedule) writeVersion(r *result) {
	isOpen := r.status == 0 || r.status == stream.Partial
	if !isOpen && !r.isWithdrawn && s.oneIn(4) {
		s.withdraw(r)
		return
	}
	r.count = len(s.counts) + 1
	r.isWithdrawn = false
	s.counts[r.count] = r
	switch {
	case isOpen && s.hasUpdates && s.oneIn(2):
		r.status = stream.Partial
		s.send(r, r.update(stream.Partial))
	case isOpen:
		r.status = stream.Final
		s.send(r, r.record(sinkTopic, ""))
		if s.hasUpdates {
			s.send(r, r.update(stream.Final))
		}
	case !s.hasUpdates:
		r.status = stream.Revised
		s.send(r, r.record(sinkTopic, "", backfilled, overwrites))
	default:
		r.status = stream.Revised
		if isBackfill := s.oneIn(2); isBackfill {
			s.hasTwins = true
			s.send(r, r.record(sinkTopic, "", backfilled, overwrites, hasTwin))
		}
		s.send(r, r.update(stream.Revised, backfilled))
	}
}

func (s *schedule) send(r *result, record *kgo.Record) {
	partition := s.produce(record)
	if !slices.Contains(r.partitions[record.Topic], partition) {
		r.partitions[record.Topic] = append(r.partitions[record.Topic], partition)
	}
}

// withdraw writes a tombstone to each partition that has a version of the result.
func (s *schedule) withdraw(r *result) {
	if len(r.partitions[sinkTopic]) == 0 && !s.hasUpdates {
		return // The backfill does not know of the result.
	}
	r.isWithdrawn = true
	if !s.hasUpdates {
		s.sendTombstones(r, sinkTopic)
		return
	}
	s.hasTwins = true
	s.sendTombstones(r, sinkTopic, hasTwin)
	if len(r.partitions[updatesTopic]) == 0 {
		s.produce(r.tombstone(updatesTopic))
	}
	s.sendTombstones(r, updatesTopic)
}

func (s *schedule) sendTombstones(r *result, topic string, headers ...kgo.RecordHeader) {
	for _, partition := range r.partitions[topic] {
		tombstone := r.tombstone(topic, headers...)
		if home := s.homeOf(tombstone); partition != home && slices.Contains(r.partitions[topic], home) {
			records.Supersede(tombstone, records.SupersededPartition)
		}
		s.produceTo(partition, tombstone)
	}
	delete(r.partitions, topic)
}

func countOf(row Row) int {
	count, _ := strconv.Atoi(string(row.Values[0].Text))
	return count
}

func (s *schedule) judgeChange(row Row) {
	r := s.counts[countOf(row)]
	if countOf(row) < s.newest[r] {
		s.t.Errorf("the row of %s has gone back from version %d to version %d", r.key, s.newest[r], countOf(row))
	}
	s.newest[r] = max(s.newest[r], countOf(row))
}

func (s *schedule) judgeEnd() {
	var want []string
	for _, r := range s.results {
		if r.status != 0 && !r.isWithdrawn {
			want = append(want, fmt.Sprint(r.count, " ", r.status))
		}
	}
	slices.Sort(want)
	s.want(want...)
	s.compareWithOtherReaders()
	if !s.missing.IsZero() {
		s.t.Error("a gap was reported, although nothing has expired")
	}
}

// compareWithOtherReaders checks that the table has the versions that tail, the page and an audit take for the latest.
func (s *schedule) compareWithOtherReaders() {
	latest := s.latestIn(sinkTopic)
	for id, inUpdates := range s.latestIn(updatesTopic) {
		isPartial := bytes.Contains(inUpdates.Value, []byte(stream.Partial.String()))
		if inSink := latest[id]; inSink == nil || !isPartial && !cluster.IsSinkAhead(inSink, inUpdates) {
			latest[id] = inUpdates
		}
	}
	var got, want []int
	for _, r := range latest {
		if !records.IsWithdrawal(r) {
			want = append(want, int(cluster.CountOf(r)))
		}
	}
	for _, row := range s.rows {
		got = append(got, countOf(row))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.t.Errorf("the table has the versions %v, but other readers find %v", got, want)
	}
}

func (s *schedule) latestIn(topic string) map[stream.ResultID]*kgo.Record {
	latest := map[stream.ResultID]*kgo.Record{}
	partitions := s.topics[topic].Partitions
	for partition := range int32(partitions) {
		for _, r := range s.logs[stream.Partition{Topic: topic, ID: partition}] {
			if r == nil { // This is the marker of a transaction.
				continue
			}
			id := cluster.ResultIDOf(r)
			id.Sink = ""
			isLater := latest[id] == nil
			if !isLater {
				isLater, _ = cluster.VersionOf(r, partitions).After(cluster.VersionOf(latest[id], partitions))
			}
			if isLater {
				latest[id] = r
			}
		}
	}
	return latest
}
