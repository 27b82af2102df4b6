package simulation

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// window is one that is not decided yet.
type window struct {
	start   int64
	samples []sample
	first   map[int]int64 // offset of its first record in each partition, by the partition's index
}

// window returns the undecided window that begins at start.
func (l *shardModel) window(start int64) *window {
	i, ok := slices.BinarySearchFunc(l.windows, start, func(w *window, s int64) int { return cmp.Compare(w.start, s) })
	if !ok {
		l.windows = slices.Insert(l.windows, i, &window{start: start, first: map[int]int64{}})
	}
	return l.windows[i]
}

// emit compares the results with the windows that committed-through has reached.
func (j *judge) emit(l *shardModel, results []stream.Result, closed int64) {
	before := l.closed
	l.closed = closed
	if closed > before {
		l.covered = max(l.covered, j.s.pane(closed))
	}
	for _, r := range results {
		at := kept{l.sink, r.Start, r.End, joined(r.Group)}
		if l.visible[at] {
			j.violate("V1: %s: window %s, group %s was emitted before", l.sink, j.w.clockTime(r.Start), r.Key)
		}
		l.visible[at] = true
		if r.End != r.Start+j.size() || r.End > closed || r.End <= before || j.s.pane(r.Start) != r.Start {
			j.violate("%s: window [%s, %s) emitted at committed-through %s, after %s", l.sink, j.w.clockTime(r.Start), j.w.clockTime(r.End), j.w.clockTime(closed), j.w.clockTime(before))
		}
	}
	rest := j.decideCarried(l, results, before, closed)
	for len(l.windows) > 0 && l.windows[0].start+j.size() <= closed {
		rest = j.decideFinal(l, l.windows[0], rest)
		l.windows = l.windows[1:]
	}
	if len(rest) > 0 {
		j.violate("%s: %d results of windows without records, or that had to be left out: %+v", l.sink, len(rest), rest)
	}
	j.noteWindowsWithoutResults(l, results, before, closed)
	for _, b := range l.books {
		for pane := range b.groups {
			if pane+j.size() <= closed {
				delete(b.groups, pane)
			}
		}
	}
}

// decideFinal judges the warnings and the values of a window that becomes final. Its results have to be the first ones
// left. It returns the rest.
func (j *judge) decideFinal(l *shardModel, w *window, results []stream.Result) []stream.Result {
	if l.isLeadIn(w.start + j.size()) {
		j.rememberAll(l, w)
		return results
	}
	judged := j.clockWindow(w, results)
	j.checkFinalWarnings(l, judged)
	switch {
	case j.mayLackValues(judged):
		j.decideWithoutValues(l, w, judged.results)
		return results[len(judged.results):]
	case len(j.s.columns()) > 0:
		return j.decideGroups(l, w, results)
	}
	return j.decide(l, w, results)
}

// joined returns a text that identifies a result's group.
func joined(values []stream.GroupValue) string {
	group := ""
	for _, v := range values {
		group += string(binary.BigEndian.AppendUint32(nil, uint32(len(v)))) + string(v)
	}
	return group
}

// decide compares the results of a window with its groups, in their order. These results
// have to be the first ones left. It returns the rest.
func (j *judge) decide(l *shardModel, w *window, results []stream.Result) []stream.Result {
	slices.SortFunc(w.samples, sample.compare)
	var groups []followedGroup
	for rest := w.samples; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].group == rest[0].group {
			n++
		}
		groups = append(groups, followedGroup{judge: j, id: rest[0].group, samples: rest[:n]})
		rest = rest[n:]
	}
	leftOut := j.leftOut(groups)
	for _, g := range groups {
		if !leftOut[g.id] {
			j.compare(l, w, g.samples, j.checkRank(results))
			results = results[min(1, len(results)):]
		}
	}
	j.noteWindow(w)
	return results
}

// compare compares one result with the samples of its group.
func (j *judge) compare(l *shardModel, w *window, samples []sample, results []stream.Result) {
	s, group := j.s, samples[0].group
	if len(results) == 0 || results[0].Start != w.start || joined(results[0].Group) != group {
		j.violate("V1: %s: window %s, group %q was decided and not emitted, or not in its order", l.sink, j.w.clockTime(w.start), split(group))
		return
	}
	r := results[0]
	if key := s.key(l, group); r.Key != key {
		j.violate("%s: window %s has the key %s, should be %s", l.sink, j.w.clockTime(w.start), r.Key, key)
	}
	want := s.answerOf(samples)
	if r.Count != int64(len(samples)) || !want.same(r.Fields, r.Aggregates, len(s.spec.Operations)) {
		j.violate("V2: %s: window %s, group %s has count %d and %v %v, should be %d and %v", l.sink, j.w.clockTime(w.start), r.Key, r.Count, r.Fields, r.Aggregates, len(samples), want)
	}
	j.compareLists(&r, samples)
	j.compareArrays(&r, want.arrays)
	s.noteArrays(samples)
	j.noteResult(w, samples)
	j.noteLookups(samples)
	if j.w.kept != nil {
		j.w.kept[kept{l.sink, r.Start, r.End, group}] = want
	}
}

// key returns the record key of a group's results.
func (s *script) key(l *shardModel, group string) string {
	switch {
	case group != "":
		return inJSON(group)
	case s.spec.Sink.Topic != ownSink:
		return s.spec.Name
	}
	return l.books[0].id.Topic
}
