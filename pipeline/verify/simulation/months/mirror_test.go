package months

import (
	"math/rand/v2"
	"slices"
)

// This file has the mirrors that number their records from 0, and so look like logs that have lost nothing.
//
// A failover (deeds_test.go) brings the offsets along, and these show that the topic is another one. Here the operator
// also moves to a mirror without them, after unread records were lost, and gives --start. No window is skipped then, and
// only the results in the sinks show that the first windows may lack records.

const (
	mirrorWithStart = "a mirror is read with --start"
	shortOnMirror   = "a record that a mirror lacks, in a window with a warning"
)

// drawMirrors decides whether a mishap may end with a move to a mirror.
func (f *features) drawMirrors(seed uint64) {
	f.mirrorDice = dice{rand.New(rand.NewPCG(seed, 28))}
	f.movesToMirror = f.mirrorDice.oneIn(8) && mayDraw(seed, withMirrors)
}

// renumber makes a log begin at offset 0, and returns the records that it has lost before.
func (l *log) renumber() []*record {
	lost := slices.Clip(l.records[:l.start])
	for _, r := range lost {
		r.isMissingFromMirror = true
		r.wasOwedAtFailover = r.owed != 0
	}
	l.records = l.left()
	l.start = 0
	return lost
}

// moveToMirror sometimes ends a mishap by starting in a new group on a mirror. It is called before the worker starts.
func (o *operator) moveToMirror() error {
	isAfterMishap := o.running == nil && o.has(mishap) && len(o.ends()) > 0
	if !o.features.movesToMirror || !isAfterMishap || o.features.mirrorDice.oneIn(2) {
		return nil
	}
	o.suffer(mirrorWithStart)
	o.mark++
	o.mirrored = o.now
	for _, l := range o.logs {
		l.renumber()
	}
	return o.startInNewGroup()
}

// noteHiddenMirror marks the records that a mirror lacks, if a start without commits finds records there that are as old
// as the first result. Such a mirror may well have everything.
func (o *operator) noteHiddenMirror() {
	first, _ := o.judge.firstResult()
	isAsOld := func(r *record) bool { return min(r.stamp, r.measured) < first.End }
	isHidden := map[string]bool{} // by topic
	for id, l := range o.logs {
		isHidden[id.Topic] = isHidden[id.Topic] || slices.ContainsFunc(l.left(), isAsOld)
	}
	for _, r := range slices.Concat(o.records, o.rowless) {
		if isHidden[r.partition.Topic] && r.isMissingFromMirror {
			r.isHiddenByMirror = true
		}
	}
}

// isLostWithoutTrace reports whether a mirror lacks a record, and a start had no way of noticing that. If the record's topic
// has joined the spec only since the failover, the pipeline has never known another log.
func (r *record) isLostWithoutTrace() bool {
	joinsLater := r.partition.Topic == secondTopic && !r.wasOwedAtFailover
	return r.isMissingFromMirror && (r.isHiddenByMirror || joinsLater)
}
