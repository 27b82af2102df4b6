package simulation

import "github.com/aggrun/aggrun/pipeline/core/checkpoint"

// This file decides which records are late for sessions because of the earlier records of their own partition.
//
// Each record raises a bar to its time minus a leeway, which is normally grace. With a grace of 4 s, a record of 100 s
// makes those before 96 s late. If that record is read when the clock shows 90 s, its producer's clock is fast. The
// leeway then grows to 4 + 2 * (10 + 1) = 26 s, and only the records before 74 s are late. A longer leeway returns to
// grace after ten calm minutes, and no schedule lasts that long.

// sessionBar is the judge's model of the bar of one partition.
type sessionBar struct {
	time    int64           // records with an earlier event time are late; none before the first record
	leeway  int64           // in ns; none until a worker has read a record
	leeways map[int64]int64 // the leeway that was in force at each offset
}

func (sh *sessionShard) bar(b *partitionModel) *sessionBar {
	if sh.bars[b.index] == nil {
		sh.bars[b.index] = &sessionBar{time: none, leeway: none, leeways: map[int64]int64{}}
	}
	return sh.bars[b.index]
}

// raiseBar moves the bar for the record that is being judged, which has the event time at.
func (j *sessionJudge) raiseBar(bar *sessionBar, b *partitionModel, at int64) {
	_, _, grace := j.window()
	if r, wasRead := j.readings[b.id][b.done]; wasRead && b.done >= b.first {
		bar.leeway = max(bar.leeway, grace)
		if lead := at - r.clock; lead > bar.leeway-grace/2 {
			bar.leeway = grace + 2*(lead+sec)
			j.sawFastClock = true
		}
		bar.leeways[b.done] = bar.leeway
	}
	bar.time = max(bar.time, at-max(bar.leeway, grace))
}

// raiseAgain moves the bar for a record that a new spec reads again. The record has to get the leeway of its first
// reading if the old spec would have read it again too. For other records, the checkpoint may have only a later one.
func (bar *sessionBar) raiseAgain(offset, at, grace, oldReplay int64, stored []checkpoint.Change) {
	leeway, known := bar.leeways[offset]
	if !known || offset < oldReplay {
		delete(bar.leeways, offset)
		leeway = grace
		for i, change := range stored {
			if i == 0 || change.From <= offset {
				leeway = change.Leeway
			}
		}
	}
	bar.time = max(bar.time, at-leeway)
}
