package backfill

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file lists the records that a dry run has rejected in its windows. The scan finds those that are bad or too far ahead
// of the clock, and places them as it does for their warnings (warnings.go). Only the engine finds those whose group is refused.
//
// An undated record has no usable time. It waits in the beforeNextRow of its partition until a row follows it. If neither
// that row nor the lastRow before it is in the request, it waits in unplaced until the scan has estimated its time.

// Rejected is a record that no result has counted.
type Rejected struct {
	Partition stream.Partition
	Offset    int64
	Warning   stream.Warnings // the one that its windows get
	Reason    string
}

// MostRejected is how many rejected records are listed for each warning. Any further ones are only counted.
const MostRejected = 1000

// Rejections has rejected records. The zero value is empty.
type Rejections struct {
	Listed []Rejected
	Counts map[stream.Warnings]int64 // of all, whether they are listed or not
	last   recordPlace
}

type recordPlace struct {
	partition stream.Partition
	offset    int64
}

func (all *Rejections) add(r Rejected) {
	place := recordPlace{r.Partition, r.Offset}
	if place == all.last {
		return // It is another row of the same record.
	}
	all.last = place
	if all.Counts == nil {
		all.Counts = map[stream.Warnings]int64{}
	}
	all.Counts[r.Warning]++
	if all.Counts[r.Warning] <= MostRejected {
		all.Listed = append(all.Listed, r)
	}
}

func (all *Rejections) addAll(others Rejections) {
	for _, r := range others.Listed {
		all.add(r)
	}
	for warning, n := range others.Counts {
		all.Counts[warning] += max(n-MostRejected, 0)
	}
}

// clone returns a copy to which records can be added.
func (all Rejections) clone() Rejections {
	return Rejections{Listed: slices.Clone(all.Listed), Counts: maps.Clone(all.Counts), last: all.last}
}

// Rejections returns the rejected records that belong to the windows of the request, or may belong to them. It can be
// called after Compute.
func (d *DryRun) Rejections() Rejections { return d.rejections }

// DismissWarnings returns a text for the scanned records that can be read although source.dismiss lists them.
func (d *DryRun) DismissWarnings() (texts []string) {
	for _, f := range d.job.found.listed.dismissWarnings {
		texts = append(texts, f.Message+" ["+string(f.Code)+"]")
	}
	return texts
}

// listedRecords has the records that the scan of a dry run has listed.
type listedRecords struct {
	rejections Rejections
	// dismissWarnings names the records that can be read although source.dismiss lists them.
	dismissWarnings []finding.Finding
	// These are as in Doubts.
	dismissed, besideUndated Suspects
}

// recordLister lists records during a scan.
type recordLister struct {
	isOn    bool // It lists nothing except in a dry run.
	windows *coverage
	listed  listedRecords
}

// noteDismissed takes note of the records of a scanned batch that can be read although source.dismiss lists them.
func (l *recordLister) noteDismissed(p *scannedPartition, b *stream.Batch) {
	if !l.isOn {
		return
	}
	plan := l.windows.plan
	l.listed.dismissWarnings = append(l.listed.dismissWarnings, plan.CheckDismissed(b)...)
	for _, row := range plan.DismissedRows(b) {
		l.listed.dismissed.add(l.windows, p.windows, recordPlace{b.Partition, b.Offsets[row]}, b.Times[row])
	}
}

// listRejection lists a record of a scanned batch if it is dated in the request. An undated one waits for its neighbours.
func (l *recordLister) listRejection(p *scannedPartition, b *stream.Batch, r warned.Rejection) {
	if !l.isOn {
		return
	}
	rejected := Rejected{Partition: b.Partition, Offset: r.Offset, Warning: r.Warning}
	rejected.Reason = "its event time is further ahead of the clock than max_future allows"
	if i := slices.IndexFunc(b.Bad, func(bad stream.BadRecord) bool { return bad.Offset == r.Offset }); i >= 0 {
		rejected.Reason = b.Bad[i].Reason
	}
	switch {
	case slices.ContainsFunc(r.Times, func(t int64) bool { return l.windows.overlapsRequest(p.windows, t, t+1) }):
		l.listed.rejections.add(rejected)
	case r.IsUndated():
		p.beforeNextRow.add(rejected)
	}
}

// neighbour is a row next to a rejected record.
type neighbour struct{ offset, eventTime int64 }

// passRows is called with the next rows of a partition. It lists the undated records before them if either of their
// neighbours in the log is in the request, as when a gateway uploads old records. Otherwise they wait to be placed.
func (l *recordLister) passRows(p *scannedPartition, id stream.Partition, offsets, times []int64) {
	if len(offsets) > 0 {
		l.placeByNeighbours(p, id, neighbour{offsets[0], times[0]})
		p.lastRow = neighbour{offsets[len(offsets)-1], times[len(times)-1]}
	}
}

// placeByNeighbours does the work of passRows, given the next row. Its time is None if no row follows.
func (l *recordLister) placeByNeighbours(p *scannedPartition, id stream.Partition, next neighbour) {
	if p.beforeNextRow.Counts == nil {
		return
	}
	waiting := &p.unplaced
	for _, row := range []neighbour{p.lastRow, next} {
		if l.listed.besideUndated.add(l.windows, p.windows, recordPlace{id, row.offset}, row.eventTime) {
			waiting = &l.listed.rejections
		}
	}
	waiting.addAll(p.beforeNextRow)
	p.beforeNextRow = Rejections{}
}

// placeUndated lists the undated records that wait in a partition, if the times r that they are taken to have are in
// the request.
func (l *recordLister) placeUndated(p *scannedPartition, r warned.Range) {
	if l.windows.overlapsRequest(p.windows, r.From, r.To) {
		l.listed.rejections.addAll(p.unplaced)
	}
	p.unplaced = Rejections{}
}

// refusals finds the records that the engine has refused for their groups, among its dead letters.
type refusals struct {
	undecodable map[recordPlace]bool // the bad records whose dead letters are still to come
	refused     Rejections           // all other dead letters
}

// noteUndecodable remembers the bad records of some batches, which the scan has listed already.
func (r *refusals) noteUndecodable(batches []stream.Batch) {
	for i := range batches {
		for _, bad := range batches[i].Bad {
			if !bad.LeftOut {
				r.undecodable[recordPlace{batches[i].Partition, bad.Offset}] = true
			}
		}
	}
}

// listRefused lists the records that the engine has refused for their groups.
func (r *refusals) listRefused(letters []stream.DeadLetter) {
	for _, letter := range letters {
		place := recordPlace{letter.Partition, letter.Offset}
		if !r.undecodable[place] {
			r.refused.add(Rejected{Partition: letter.Partition, Offset: letter.Offset, Warning: stream.TooManyGroups, Reason: letter.Reason})
		}
		delete(r.undecodable, place)
	}
}
