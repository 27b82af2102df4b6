package records

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
)

// This file shows samples of records to a format that can tell from them that the spec lacks a setting.
// No result depends on it.

// watcher is the format.Watcher of a source. All readers share it, since it compares partitions too.
type watcher struct {
	mu sync.Mutex
	format.Watcher
	owner     *Serde   // receives the findings, also those of its trials
	metadata  []string // what group_by reads of a record besides its value
	sawUnread bool     // it has looked at a record with rows of a kind that is not read
}

// newWatchers returns the watcher of each source, or nil where the format has none.
func (s *Serde) newWatchers() []*watcher {
	plan := s.plan
	all := make([]*watcher, len(plan.Spec.Sources))
	for i, source := range plan.Sources {
		of, ok := formats.Schemaless(source.Spec).(format.Watched)
		if !ok {
			continue
		}
		var groups []stream.GroupInput
		var metadata []string
		for _, f := range plan.GroupInputs(i) {
			if stream.InValue(f.Path) && f.Path != "$topic" && f.Path != "$partition" {
				groups = append(groups, f)
			} else {
				metadata = append(metadata, f.Path)
			}
		}
		needed, _ := stream.SplitChecked(plan.NewLayout(i).Columns)
		w, err := of.NewWatcher(needed, source.Tests, groups)
		if err == nil { // Otherwise no record can be read either.
			all[i] = &watcher{Watcher: w, owner: s, metadata: metadata}
		}
	}
	return all
}

// originOf returns a text that two records share if their rows can be in the same result.
func (w *watcher) originOf(t topicShard, r *kgo.Record) string {
	parts := []any{t.sink}
	for _, path := range w.metadata {
		switch {
		case path == "$topic":
			parts = append(parts, t.name)
		case path == "$partition":
			parts = append(parts, r.Partition)
		case stream.IsHeader(path):
			parts = append(parts, headerOf(r, path[len(stream.InHeader):]))
		default:
			parts = append(parts, r.Key)
		}
	}
	return fmt.Sprintln(parts...)
}

func (s *Serde) watcherOf(source int) *watcher {
	if s.watchers == nil {
		return nil
	}
	return s.watchers[source]
}

// watch reports the warnings of some records of the batch that was just decoded. Samples may miss a kind of
// rows that is rare, so the first record with rows that are not read is always among them.
func (d *Decoder) watch(ctx context.Context, w *watcher, chosen []*kgo.Record) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if d.rows.unread != nil && !w.sawUnread {
		w.sawUnread, chosen = true, append(slices.Clip(chosen), d.rows.unread)
	}
	for _, r := range chosen {
		for _, found := range d.look(ctx, w, r) {
			w.owner.Problems.Mention(w.owner.findingOf(d.rows.topic, found))
		}
	}
}

// findingOf completes the warning of a format, which knows neither the topic nor the spec.
func (s *Serde) findingOf(t topicShard, w format.Warning) finding.Finding {
	source := s.plan.Spec.Sources[t.source].Path
	f := finding.Problem(w.Code, "In topic %s, %s", t.name, w.Message).Do("%s", w.Action).On(t.name).
		With("source", source, "topic", t.name).With(w.Attrs...)
	if w.Edit.Path != "" {
		write := s.plan.Spec.Advise(advice.Set(source+"."+w.Edit.Path, w.Edit.Value))
		f = f.Do("%s %s.", w.Action, write).Advising(write).With("write", write.String())
	}
	return s.atSource(t.source, f)
}

func (d *Decoder) look(ctx context.Context, w *watcher, r *kgo.Record) []format.Warning {
	rs := &d.rows
	_, body, err := rs.split(ctx, r)
	if err != nil || r.Attrs.IsControl() {
		return nil
	}
	return w.Look(body, w.originOf(rs.topic, r), func(tests format.Splitter, row int) bool {
		return rs.deriver.source.Where == nil || !rs.leavesOut(oneRow{tests, row}, r, body)
	})
}
