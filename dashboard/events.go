package dashboard

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// Events records the latest log messages of each pipeline. aggrun itself uses status.Pipeline.Events instead.
type Events struct {
	mu   sync.Mutex
	last map[string][]Event // by pipeline, the newest first
}

// Event is something that happened to a pipeline.
type Event struct {
	Time  time.Time // of the last time, if it happened several times
	Text  string
	Times int
	Level slog.Level
}

const eventsKept = 20

// Of returns the events of a pipeline, the newest first.
func (e *Events) Of(pipeline string) []Event {
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.last[pipeline])
}

// Handler passes all log records on to next. It also records the unchanged message of each one that has the attribute
// pipeline and at least the level info.
//
// Deprecated: Read Problems and Events of status.Pipeline, which need no log handler.
func (e *Events) Handler(next slog.Handler) slog.Handler { return &remembering{events: e, next: next} }

func (e *Events) add(pipeline string, is Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil {
		e.last = map[string][]Event{}
	}
	all := e.last[pipeline]
	if i := slices.IndexFunc(all, func(before Event) bool { return before.Text == is.Text }); i >= 0 {
		is.Times += all[i].Times
		all = slices.Delete(all, i, i+1)
	}
	e.last[pipeline] = slices.Insert(all[:min(len(all), eventsKept-1)], 0, is)
}

// remembering is the slog.Handler of Events.
type remembering struct {
	events   *Events
	next     slog.Handler
	pipeline string
}

// Enabled implements slog.Handler.
func (h *remembering) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.next.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (h *remembering) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelInfo {
		of := h.pipeline
		r.Attrs(func(a slog.Attr) bool {
			if a.Key == "pipeline" {
				of = a.Value.String()
			}
			return true
		})
		if of != "" {
			h.events.add(of, Event{Time: r.Time, Text: r.Message, Times: 1, Level: r.Level})
		}
	}
	if !h.next.Enabled(ctx, r.Level) {
		return nil
	}
	return h.next.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (h *remembering) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := &remembering{h.events, h.next.WithAttrs(attrs), h.pipeline}
	for _, a := range attrs {
		if a.Key == "pipeline" {
			with.pipeline = a.Value.String()
		}
	}
	return with
}

// WithGroup implements slog.Handler.
func (h *remembering) WithGroup(name string) slog.Handler {
	return &remembering{h.events, h.next.WithGroup(name), h.pipeline}
}
