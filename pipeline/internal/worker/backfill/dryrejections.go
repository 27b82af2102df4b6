package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
)

// This file lists the records that a dry run has rejected in its windows. The scan finds those that are bad or too far ahead
// of the clock, and places them as it does for their warnings (warnings.go). Only the engine finds those whose group is refused.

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

// Rejections returns the rejected records that belong to the windows of the request, or may belong to them.
func (d *DryRun) Rejections() Rejections { return d.job.rejections }

// DismissWarnings returns a text for the scanned records that can be read although source.dismiss lists them.
func (d *DryRun) DismissWarnings() (texts []string) {
	for _, f := range d.job.dismissWarnings {
		texts = append(texts, f.Message+" ["+string(f.Code)+"]")
	}
	return texts
}

// listRejection lists a record of a scanned batch if it is dated in the request. An undated one waits for its neighbours.
func (j *Job) listRejection(p *scannedPartition, b *stream.Batch, r warned.Rejection) {
	if j.fixed == nil {
		return
	}
	rejected := Rejected{Partition: b.Partition, Offset: r.Offset, Warning: r.Warning}
	rejected.Reason = "its event time is further ahead of the clock than max_future allows"
	if i := slices.IndexFunc(b.Bad, func(bad stream.BadRecord) bool { return bad.Offset == r.Offset }); i >= 0 {
		rejected.Reason = b.Bad[i].Reason
	}
	switch {
	case slices.ContainsFunc(r.Times, func(t int64) bool { return j.overlapsRequest(p, t, t+1) }):
		j.rejections.add(rejected)
	case r.IsUndated():
		p.beforeNextRow.add(rejected)
	}
}

// neighbour is a row next to a rejected record.
type neighbour struct{ offset, eventTime int64 }

// passRows is called with the next rows of a partition. It lists the undated records before them if either of their
// neighbours in the log is in the request, as when a gateway uploads old records. Otherwise they wait to be placed.
func (j *Job) passRows(p *scannedPartition, id stream.Partition, offsets, times []int64) {
	if len(offsets) > 0 {
		j.placeByNeighbours(p, id, neighbour{offsets[0], times[0]})
		p.lastRow = neighbour{offsets[len(offsets)-1], times[len(times)-1]}
	}
}

func (j *Job) placeByNeighbours(p *scannedPartition, id stream.Partition, next neighbour) {
	if p.beforeNextRow.Counts == nil {
		return
	}
	waiting := &p.unplaced
	for _, row := range []neighbour{p.lastRow, next} {
		if j.suspect(&j.dryDoubts.BesideUndated, id, row.offset, row.eventTime) {
			waiting = &j.rejections
		}
	}
	waiting.addAll(p.beforeNextRow)
	p.beforeNextRow = Rejections{}
}

// overlapsRequest reports whether the times [from, to) are in requested windows of a partition. The margins that counters
// and sessions need do not count. The windows that the live pipeline has not closed do, because it cannot close them while
// it rejects all records.
func (j *Job) overlapsRequest(p *scannedPartition, from, to int64) bool {
	period := j.requestedPeriod(p.windows)
	period.To = min(j.requested.endTime, Nanos(j.request.To))
	return max(from, period.From) < min(to, period.To)
}

// noteUndecodable remembers the bad records of some batches, which the scan has listed already.
func (c *dryClient) noteUndecodable(batches []stream.Batch) {
	for i := range batches {
		for _, bad := range batches[i].Bad {
			if !bad.LeftOut {
				c.undecodable[recordPlace{batches[i].Partition, bad.Offset}] = true
			}
		}
	}
}

// listRefused lists the records that the engine has refused for their groups.
func (c *dryClient) listRefused(letters []stream.DeadLetter) {
	for _, letter := range letters {
		place := recordPlace{letter.Partition, letter.Offset}
		if !c.undecodable[place] {
			c.refused.add(Rejected{Partition: letter.Partition, Offset: letter.Offset, Warning: stream.TooManyGroups, Reason: letter.Reason})
		}
		delete(c.undecodable, place)
	}
}
