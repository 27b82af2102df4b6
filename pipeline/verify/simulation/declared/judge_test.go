package declared

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file decides which spans have to be written, and checks that each of them is written once.

type span struct{ start, end, name int64 }

func (d declaration) span() span { return span{d.start, d.end, d.name} }

func spanOf(r *stream.Result) span { return span{r.Start, r.End, r.Group[0].Integer()} }

// prompt reports whether a declaration keeps the promise of window.wait.
func (w *world) prompt(d declaration) bool {
	return d.start < d.end && d.stamp-d.start <= w.wait && d.end-d.start <= w.wait && d.end-d.stamp <= w.wait
}

// counting returns the spans that count, and when each was first appended.
func (w *world) counting() map[span]int64 {
	all := map[span]int64{}
	for _, log := range w.spans {
		for i, d := range log {
			overlaps := func(o declaration) bool { return w.prompt(o) && o.end > d.start && o.end <= d.stamp+2*w.wait }
			isRefused := !w.prompt(d) || !w.overlap && slices.ContainsFunc(log[:i], overlaps)
			if _, known := all[d.span()]; !known && !isRefused {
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
	flaws    []flaw            // of that span
	repaired bool              // a span came after records that it holds may have been counted

	// These are the rows that have counted in that span, and those that its sums do not show and that may have been late.
	countedRows, lateRows []row
}

func newVerdict(b *broker, seen map[string]int) *verdict {
	return &verdict{
		broker: b, seen: seen,
		used: map[place]bool{}, missed: map[place]bool{}, counts: map[int64]int64{}, moved: map[int64]float64{},
	}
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
func shardOf(r *stream.Result) string { return r.Sink + " " + r.Shard }

// shards returns the partitions of each shard.
func (b *broker) shards() map[string][]stream.Partition {
	all := map[string][]stream.Partition{}
	for _, id := range b.ids {
		name := b.plan.Sink(id.Topic) + " "
		if b.byPartition {
			name += fmt.Sprint(id.Topic, "/", id.ID)
		}
		all[name] = append(all[name], id)
	}
	return all
}

// bySpan returns some results by shard and span. No result may be there twice, or be of a span that does not count.
func (v *verdict) bySpan(results []written) (map[string]map[span][]written, error) {
	counting := v.counting()
	got := map[string]map[span][]written{}
	for shard := range v.shards() {
		got[shard] = map[span][]written{}
	}
	for _, r := range results {
		s := spanOf(&r.Result)
		spans := got[shardOf(&r.Result)]
		if _, counts := counting[s]; !counts || spans == nil {
			return nil, fmt.Errorf("span %v does not count in %q, and is written", s, shardOf(&r.Result))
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
	counting := v.counting()
	shards := v.shards()
	for _, s := range slices.SortedFunc(maps.Keys(counting), span.compare) {
		isHeldUp, mayBeLost := v.lateness(s, counting[s])
		v.repaired = v.repaired || isHeldUp
		for _, shard := range slices.Sorted(maps.Keys(shards)) {
			results := got[shard][s]
			isJudged := judged[shard][s] != nil
			if isJudged || len(results) == 0 && (!all || v.mayBeAbsent(shards[shard], s, mayBeLost)) {
				continue
			}
			if err := v.spanAfterAnyCut(shards[shard], s, results); err != nil {
				return fmt.Errorf("span %v in %s: %w", s, shard, err)
			}
		}
	}
	return nil
}

// lateness says whether the declaration of a span was held up on its way, and whether later spans may have been written
// by the time that it was appended.
func (v *verdict) lateness(s span, appended int64) (isHeldUp, mayBeLost bool) {
	isOvertaken := v.cameAfterLater(s, appended)
	isHeldUp = appended-s.start > v.wait || isOvertaken && !v.overlap
	return isHeldUp, isHeldUp && (v.overlap || len(v.world.spans) > 1 || isOvertaken)
}

// mayBeAbsent reports whether a span need not have results in the shard of some partitions, and counts the reason.
func (v *verdict) mayBeAbsent(ids []stream.Partition, s span, mayBeLost bool) bool {
	switch {
	case mayBeLost:
		v.seen["spans that may have come too late"]++
		v.figures.allowances.Use(allowance.SpanTooLate)
	case v.empty && v.neverHadRecords(ids): // Empty results wait for the first record.
	case s.start < v.start:
		v.seen[beforeStart]++
	case v.mayLack(ids, s):
		v.seen[truncated]++
	default:
		return false
	}
	return true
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
	overtakes := func(d declaration) bool { return d.span() != s && d.appended <= appended && d.end > s.start }
	return v.dirty && slices.ContainsFunc(slices.Concat(v.world.spans...), overtakes)
}
