package simulation

import (
	"encoding/binary"
	"maps"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// This file judges a rollout that raises max_gap. A series that was silent for longer than the old max_gap has lapsed,
// and the old spec was free to drop it at any time. The judge looks which of these series a worker has still loaded, and
// expects the results of that. All other series have to be there.

// loadedSample is the last sample of a series in some column. The key alone would not do, because a series that was
// dropped can have come back with samples in only some of its columns.
type loadedSample struct {
	key string
	at  int64
}

// mostColumns is more than the carry of any schedule has.
const mostColumns = 64

// noteLoadedSeries notes the samples of the series that a session has loaded, if the two specs differ in max_gap.
func (w *world) noteLoadedSeries(s *session, positions []checkpoint.Position) {
	if w.scripts[0].maxGap() == w.scripts[1].maxGap() {
		return
	}
	for size, j := range w.referee.sizesOf(s) {
		for i := range positions {
			pos := positions[i].Sizes()[size]
			l := j.ledger(pos.Partition)
			if pos.Carry == nil || len(s.cursorsOf(l)) > 0 {
				continue
			}
			s.loadedSeries[l] = map[loadedSample]bool{}
			for _, series := range pos.Carry.Table.Series() {
				for column := range mostColumns {
					if last, has := series.Last(column); has {
						s.loadedSeries[l][loadedSample{series.Key, last.Time}] = true
					}
				}
			}
		}
	}
}

// dropLapsed removes the lapsed series that a session has not loaded, at its first commit of a shard.
func (s *session) dropLapsed(l *shardModel) {
	loaded := s.loadedSeries[l]
	if loaded == nil {
		return
	}
	delete(s.loadedSeries, l)
	for _, groups := range l.history {
		for group := range groups {
			kept := maps.Clone(groups[group]) // Copies of the history share this map.
			maps.DeleteFunc(kept, func(series string, last point) bool {
				return last.at < l.lapsedBefore && !loaded[loadedSample{carryKey(group, series), last.at}]
			})
			groups[group] = kept
		}
	}
}

// noteLapsed is called after a commit, and notes which samples its spec no longer needs.
func (j *judge) noteLapsed(l *shardModel) {
	if l.closed != none && j.s.spec.MaxGap != 0 {
		firstOpenStart := j.s.pane(l.closed) + j.s.advance() - j.size()
		l.lapsedBefore = max(l.lapsedBefore, firstOpenStart-j.s.maxGap())
	}
}

// carryKey returns the key of a series in a carry, given what judge.group and judge.series have returned.
func carryKey(group, series string) string {
	key := []byte(group)
	for series != "" {
		length, _ := strconv.Atoi(series[:4])
		key = binary.BigEndian.AppendUint32(key, uint32(length))
		key = append(key, series[4:4+length]...)
		series = series[4+length:]
	}
	return string(key)
}
