package declared

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

type span struct{ start, end, name int64 }

func (d declaration) span() span { return span{d.start, d.end, d.name} }

func (w *world) prompt(d declaration) bool {
	return d.start < d.end && d.stamp-d.start <= w.wait && d.end-d.start <= w.wait && d.end-d.stamp <= w.wait
}

// counting returns the spans that count, and when each was first appended.
func (w *world) counting() map[span]int64 {
	all := map[span]int64{}
	for _, log := range w.spans {
		for i, d := range log {
			overlaps := slices.ContainsFunc(log[:i], func(o declaration) bool { return w.prompt(o) && o.end > d.start && o.end <= d.stamp+2*w.wait })
			if _, known := all[d.span()]; !known && w.prompt(d) && (w.overlap || !overlaps) {
				all[d.span()] = d.appended
			}
		}
	}
	return all
}

type place struct {
	id     stream.Partition
	offset int64
}

// verdict is what the judge has found so far.
type verdict struct {
	*broker
	seen     map[string]int
	used     map[place]bool    // in a result
	missed   map[place]bool    // in a span whose result lacks it
	moved    map[int64]float64 // the delta of each group in the span that is being judged
	counts   map[int64]int64   // the rows of each group in that span
	repaired bool              // a span came after records that it holds may have been counted
}

func newVerdict(b *broker, seen map[string]int) *verdict {
	return &verdict{broker: b, seen: seen, used: map[place]bool{}, missed: map[place]bool{}, counts: map[int64]int64{}}
}

// judge checks a schedule that has ended.
func judge(b *broker, seen map[string]int) error {
	v := newVerdict(b, seen)
	if err := v.spans(true); err != nil {
		return err
	}
	return v.accounts()
}

// judgeWritten checks the results so far, and does not ask for the others.
func judgeWritten(b *broker, seen map[string]int) error { return newVerdict(b, seen).spans(false) }

// shardOf returns the name that this judge has for the shard of a result.
func shardOf(r written) string { return r.Sink + " " + r.Shard }

// shards returns the partitions of each shard.
func (v *verdict) shards() map[string][]stream.Partition {
	all := map[string][]stream.Partition{}
	for _, id := range v.ids {
		name := v.plan.Sink(id.Topic) + " "
		if v.byPartition {
			name += fmt.Sprint(id.Topic, "/", id.ID)
		}
		all[name] = append(all[name], id)
	}
	return all
}

// bySpan returns some results by shard and span. No result may be there twice, or be of a span that does not count.
func (v *verdict) bySpan(results []written) (map[string]map[span][]written, error) {
	counting, got := v.counting(), map[string]map[span][]written{}
	for shard := range v.shards() {
		got[shard] = map[span][]written{}
	}
	for _, r := range results {
		s, spans := span{r.Start, r.End, r.Group[0].Integer()}, got[shardOf(r)]
		if _, counts := counting[s]; !counts || spans == nil {
			return nil, fmt.Errorf("span %v does not count in %q, and is written", s, shardOf(r))
		}
		if slices.ContainsFunc(spans[s], func(o written) bool { return o.Key == r.Key }) {
			return nil, fmt.Errorf("span %v is written twice", s)
		}
		spans[s] = append(spans[s], r)
	}
	return got, nil
}

// spans checks the results of each span that counts. Those without results are checked only if all is set.
func (v *verdict) spans(all bool) error {
	got, err := v.bySpan(slices.Concat(v.earlier, v.results))
	if err != nil {
		return err
	}
	judged, _ := v.bySpan(v.earlier)
	counting, shards := v.counting(), v.shards()
	for _, s := range slices.SortedFunc(maps.Keys(counting), span.compare) {
		disorder := v.cameAfterLater(s, counting[s])
		heldUp := counting[s]-s.start > v.wait || disorder && !v.overlap
		v.repaired = v.repaired || heldUp
		for _, shard := range slices.Sorted(maps.Keys(shards)) {
			results := got[shard][s]
			switch absent := len(results) == 0; {
			case judged[shard][s] != nil, absent && !all:
			case absent && heldUp && (v.overlap || len(v.world.spans) > 1 || disorder):
				v.seen["spans that may have come too late"]++
			case absent && v.empty && v.neverHadRecords(shards[shard]): // empty results wait for the first one
			case absent && s.start < v.start:
				v.seen[beforeStart]++
			case absent && v.mayLack(shards[shard], s):
				v.seen[truncated]++
			default:
				if err := v.spanAfterAnyCut(shards[shard], s, results); err != nil {
					return fmt.Errorf("span %v in %s: %w", s, shard, err)
				}
			}
		}
	}
	return nil
}

func (s span) compare(o span) int {
	return cmp.Or(cmp.Compare(s.end, o.end), cmp.Compare(s.start, o.start), cmp.Compare(s.name, o.name))
}

// neverHadRecords reports whether some partitions have no usable record from where the pipeline has last started or
// resumed. That happens to recreated topics too.
func (v *verdict) neverHadRecords(ids []stream.Partition) bool {
	since := max(v.start, v.written[v.plan.Sink(ids[0].Topic)])
	usable := func(r record) bool { return r.rows != nil && !r.future && r.timestamp() >= since }
	return !slices.ContainsFunc(ids, func(id stream.Partition) bool { return slices.ContainsFunc(v.logs[id], usable) })
}

// mayLack reports whether a reader of some partitions has a reason to doubt that a span has all its records.
func (v *verdict) mayLack(ids []stream.Partition, s span) bool {
	return s.start <= v.doubted || slices.ContainsFunc(ids, func(id stream.Partition) bool { return s.start <= v.doubtedBy(id) })
}

// cameAfterLater reports whether a span was appended after one that ends after its start.
func (v *verdict) cameAfterLater(s span, appended int64) bool {
	return v.dirty && slices.ContainsFunc(slices.Concat(v.world.spans...), func(d declaration) bool { return d.span() != s && d.appended <= appended && d.end > s.start })
}

// span checks the results of one span. Of each partition, they have the records up to some offset, which is at
// least the one that was committed with them. Only a record that breaks a promise may be after it.
func (v *verdict) span(ids []stream.Partition, s span, results []written) error {
	var count, rows int64
	for _, r := range results {
		count += r.Count
	}
	v.moved = map[int64]float64{}
	clear(v.counts)
	for _, id := range ids {
		n, err := v.partition(id, s, v.sums(results, slices.Index(v.ids, id)), results)
		if rows += n; err != nil {
			return fmt.Errorf("partition %v: %w", id, err)
		}
	}
	switch {
	case v.filters():
		if err := v.checkChoice(results); err != nil {
			return err
		}
	case count != rows:
		return fmt.Errorf("its count is %d, want %d", count, rows)
	case rows == 0 && len(results) > 0 != v.empty:
		return fmt.Errorf("it has no records, and %d results", len(results))
	}
	v.seen["results"] += len(results)
	if v.looksUp {
		v.seen[lookedUp] += len(results)
	}
	for _, r := range results {
		if got, want := r.Aggregates[len(r.Aggregates)-1], v.moved[v.groupOf(r)]; v.follows && r.Count > 0 {
			v.seen[deltas]++
			if got != want {
				return fmt.Errorf("the delta of %s is %v, want %v", r.Key, got, want)
			}
		}
	}
	return nil
}

// groupOf returns the value of g in a result, or 0 if the spec does not group by it.
func (v *verdict) groupOf(r written) int64 {
	if v.maxGroups == 0 || r.Group[1] == nil {
		return 0
	}
	return r.Group[1].Integer()
}

// noteDeltas adds how far x has moved in each group, from the first of a partition's rows in a span to the last.
func (v *verdict) noteDeltas(rows []row) {
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.at, b.at) })
	last := map[int64]float64{}
	for _, r := range rows {
		if before, ok := last[r.group]; ok {
			v.moved[r.group] += r.x - before
		}
		last[r.group] = r.x
	}
}

// sums returns the sums of a partition that are not 0, by group.
func (v *verdict) sums(results []written, partition int) map[int64]float64 {
	all := map[int64]float64{}
	for _, r := range results {
		if x := r.Aggregates[partition]; x != 0 && !math.IsNaN(x) {
			all[v.groupOf(r)] = x
		}
	}
	return all
}

func (v *verdict) partition(id stream.Partition, s span, got map[int64]float64, results []written) (rows int64, _ error) {
	want := map[int64]float64{}
	// Without a result, it is not known which version has decided the span. Fewer rows count with unique.
	hasUnique := !v.oneUnique || len(results) == 0 || results[0].version == 0
	var counted []row
	for offset, r := range v.logs[id] {
		inside := slices.DeleteFunc(slices.Clone(r.rows), func(r row) bool { return r.at < s.start || r.at >= s.end || r.x < 0 || r.duplicate && hasUnique })
		if len(inside) == 0 {
			continue
		}
		if int64(offset) < v.removed[id] {
			if len(results) > 0 && v.showsLoss(id, s) {
				return 0, fmt.Errorf("it is written, although offset %d is removed", offset)
			}
			continue
		}
		at, before, added := place{id, int64(offset)}, maps.Clone(want), v.add(want, inside)
		n := int64(len(added))
		inTime := func() bool {
			return !v.dirty && !v.delayed(id) || len(results) > 0 && at.offset < results[0].offsets[id]
		}
		isMissed := n > 0 && maps.Equal(v.shown(before, results), got)
		if isMissed && v.filters() && maps.Equal(v.shown(want, results), got) { // No result shows whether it has counted.
			isMissed = !inTime()
			v.repaired = v.repaired || isMissed
		}
		if isMissed {
			want = before
			v.missed[at] = true
			if inTime() {
				return 0, fmt.Errorf("it lacks offset %d of %v", offset, v.logs[id][max(offset-3, 0):offset+1])
			}
			v.seen["late records"]++
			continue
		}
		rows, v.used[at] = rows+n, v.used[at] || n > 0
		counted = append(counted, added...)
	}
	v.noteDeltas(counted)
	for _, r := range counted {
		v.counts[r.group]++
	}
	if !maps.Equal(v.shown(want, results), got) {
		return 0, fmt.Errorf("its sums are %v, want %v", got, want)
	}
	return rows, nil
}

// delayed reports whether a partition's records come later than grace, which is too late after a silence.
// A recreated topic is silent until its first record.
func (v *verdict) delayed(id stream.Partition) bool {
	return slices.ContainsFunc(v.logs[id], func(r record) bool { return len(r.rows) > 0 && !r.straggler && r.appended-r.rows[0].at > v.grace }) && (v.ranToEnd || v.marks[id] > 0 || v.idleOnce(id))
}

// idleOnce reports whether a partition's event time stood still for idle, or nearly.
func (v *verdict) idleOnce(id stream.Partition) bool {
	largest, since := int64(0), epoch
	for _, r := range v.logs[id] {
		if r.appended-since >= v.idle-second {
			return true
		}
		for _, row := range r.rows {
			if row.at > largest && !r.future && !r.straggler {
				largest, since = row.at, r.appended
			}
		}
	}
	return false
}

// add adds the rows of a record as far as max_groups lets it, and returns these.
func (v *verdict) add(sums map[int64]float64, rows []row) (added []row) {
	for _, r := range rows {
		if v.maxGroups == 0 {
			r.group = 0
		}
		if _, has := sums[r.group]; has || v.maxGroups == 0 || len(sums) < v.maxGroups {
			sums[r.group] += r.x
			added = append(added, r)
		}
	}
	return added
}

// accounts checks that each offset is counted once, and that no record is missed in silence.
func (v *verdict) accounts() error {
	if v.disturbed { // the counts and the dead letters are then those of several readings, or of several topics
		return nil
	}
	// If the versions differ in unique, the version that first read a record need not be the one that wrote its span.
	// And on a truncated log, a new version may skip a span in which the old one has counted records.
	v.repaired = v.repaired || v.oneUnique || v.seen[truncated] > 0
	skips := v.start != 0 || v.lastRemoved() != 0
	letters := map[place]bool{}
	for _, d := range v.letters {
		at := place{d.Partition, d.Offset}
		if letters[at] || v.used[at] && !v.several && !v.repaired {
			return fmt.Errorf("%v is a dead letter (%s), and is one already or is in a result", at, d.Reason)
		}
		letters[at] = true
	}
	for id, log := range v.logs {
		var want engine.Fates
		for offset := range log {
			switch at := (place{id, int64(offset)}); {
			case v.used[at]:
				want.Aggregated++
			case v.missed[at] && !letters[at] && !v.repaired && !v.drops:
				return fmt.Errorf("%v is in no result of its span, and is no dead letter", at)
			}
		}
		got := v.totals[id].Records()
		unread := int64(len(log)) - got.Sum()
		eachOnce := (unread == 0 || unread > 0 && skips) && v.totals[id].Offsets() == got.Sum() && v.totals[id].Early == 0
		if !eachOnce || !v.repaired && !v.several && got.Aggregated != want.Aggregated {
			return fmt.Errorf("%v has %d records, %d of them in results, and counts %+v", id, len(log), want.Aggregated, got)
		}
		v.seen["duplicates"] += int(got.Duplicate)
		v.seen["records outside"] += int(got.Outside)
	}
	return nil
}
