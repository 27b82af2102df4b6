package months

import (
	"math/rand/v2"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file has the records without rows, and says which windows have to carry a warning for them.
//
// Such a record is either damaged, or comes from a device with a wrong clock. In half of the schedules, the decoder
// leaves out the records of these devices, as it does with deletions. They are then no fault, but their timestamps can
// still mislead a search.

const badInWindow = "a window that lacks a bad record"

// rowless says why a record has no rows.
type rowless int

const (
	hasRows    rowless = iota
	leftOut            // It is no error.
	badUndated         // It is bad, and its time field cannot be read.
	badDated           // It is bad, but its time field can be read.
)

func (r *record) isRowless() bool { return r.rowless != hasRows }

func (r *record) isBad() bool { return r.rowless >= badUndated }

// drawRejections decides what becomes of records from wrong clocks, and whether other records are damaged.
func (f *features) drawRejections(seed uint64) {
	f.damageDice = dice{rand.New(rand.NewPCG(seed, 26))}
	f.outliers = badUndated
	if !mayDraw(seed, withRejections) {
		return
	}
	if f.damageDice.oneIn(2) {
		f.outliers = leftOut
	}
	f.damages = f.damageDice.oneIn(3)
}

// addRowless appends a record without rows to a partition.
func (s *source) addRowless(to stream.Partition, why rowless, stamp int64) *record {
	r := &record{arrived: s.now, measured: s.now, at: s.now, stamp: stamp, partition: to, rowless: why}
	s.logs[to].records = append(s.logs[to].records, r)
	s.rowless = append(s.rowless, r)
	return r
}

// writeOutliers sometimes writes a few records that are dated weeks ago, or one that is dated next year.
func (s *source) writeOutliers(to stream.Partition) {
	switch {
	case s.clocks.oneIn(12):
		count := 1 + s.clocks.IntN(2)
		stamp := s.now - 40*day - s.clocks.Int64N(20*day)
		for range count {
			s.addRowless(to, s.features.outliers, stamp)
		}
	case s.clocks.oneIn(60):
		s.addRowless(to, s.features.outliers, s.now+365*day)
	}
}

// writeDamaged sometimes writes a bad record with a correct timestamp, and returns it. Unlike an outlier, it can be the
// last record of its partition for days.
func (s *source) writeDamaged() []*record {
	d := s.features.damageDice
	if !s.features.damages || !d.oneIn(30) {
		return nil
	}
	why := []rowless{badUndated, badDated}[d.IntN(2)]
	return []*record{s.addRowless(s.meters[d.IntN(meters)].partition, why, s.now+s.features.skew)}
}

// decodeRowless returns what a decoder says about a record without rows.
func (v version) decodeRowless(r *record, offset int64) stream.BadRecord {
	bad := stream.BadRecord{Offset: offset, Reason: "it has no readings", LeftOut: !r.isBad(), Timestamp: r.stamp}
	if v.timed && r.rowless == badDated {
		bad.Times = []int64{r.measured}
	}
	return bad
}

// requireWarningOfBad checks that a window carries a warning if it lacks a bad record. ahead has the records that the
// worker has yet to commit.
func (e *expectation) requireWarningOfBad(s *shard, ahead map[*record]bool) {
	for _, r := range s.rowless {
		at := r.eventTime(e.by.timed)
		isInWindow := e.start <= at && at < e.end
		if !r.isBad() || !isInWindow || ahead[r] || !s.has(r.partition) || !slices.Contains(e.by.topics(), r.partition.Topic) {
			continue
		}
		e.count(badInWindow)
		hasEarlyTimestamp := e.by.timed && r.rowless == badUndated && r.stamp < e.start
		switch {
		case e.warnsOf(stream.BadRecords):
			e.warnedOf = append(e.warnedOf, r)
		case r.gone && e.warnsOf(recordsLost):
		case r.isLostWithoutTrace() && e.allows(allowance.UnnoticedMirror):
		case hasEarlyTimestamp && e.allows(allowance.UndatedElsewhere):
		default:
			e.lacksWarning("a record of %s in %v is bad", moment(at), r.partition)
		}
	}
}
