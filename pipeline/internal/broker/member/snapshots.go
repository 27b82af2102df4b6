package member

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file writes a worker's snapshots in the background, and prepares those that were loaded.

// snapshots is what a pipeline knows about them.
type snapshots struct {
	retention sync.Map    // by source topic that keeps its records too briefly for replay: for how long, ns
	required  atomic.Bool // there is such a topic
	failing   atomic.Bool // the last upload failed, and that was logged
}

// Expires notes that the open windows of a topic depend on snapshots, since it keeps its records only so long.
func (p *Pipeline) Expires(topic string, retention time.Duration) {
	if p.snapshots.retention.Store(topic, int64(retention)); retention > 0 {
		p.snapshots.required.Store(true)
	}
}

// withRetention returns an origin with what is known of topics that have joined since.
func (p *Pipeline) withRetention(o checkpoint.Origin) checkpoint.Origin {
	o.State = nil // it is out of date
	o.Retention = func(topic string) int64 {
		stored, _ := p.snapshots.retention.Load(topic)
		retention, _ := stored.(int64)
		return retention
	}
	return o
}

// uploadOutcomes carries the outcomes of uploads to the worker's goroutine.
type uploadOutcomes struct {
	mu    sync.Mutex
	saved []engine.Saved
}

func (o *uploadOutcomes) add(s engine.Saved) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.saved = append(o.saved, s)
}

func (o *uploadOutcomes) take() (all []engine.Saved) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all, o.saved = o.saved, nil
	return all
}

// upload writes snapshots in the background.
func (m *Membership) upload(all []*engine.Upload) {
	for _, u := range all {
		m.spawn(func() {
			pointer, links := u.Links(records.StoredLayout(m.Serde, u.Partition.Topic), m.stateTopic.Extent(), m.clock.Now())
			var err error
			pointer.First, err = m.stateTopic.Write(m.ctx, links)
			m.logUpload(u, err)
			m.uploads.add(engine.Saved{Upload: u, Pointer: pointer, Err: err})
			m.wakeWorker()
		})
	}
}

// logUpload logs when uploads begin to fail, and when they work again.
func (m *Membership) logUpload(u *engine.Upload, err error) {
	if m.ctx.Err() != nil {
		return
	}
	if err == nil {
		m.Log.Debug("saved a snapshot", "topic", u.Partition.Topic, "partition", u.Partition.ID, "bytes", len(u.Data))
	}
	switch failed := m.snapshots.failing.Swap(err != nil); {
	case err == nil && failed:
		m.Log.Info("snapshots are saved again", "topic", m.stateTopic.Name)
	case err == nil:
	case m.snapshots.required.Load():
		m.Log.Warn("a snapshot cannot be saved, and the source does not keep the records of open windows; trying again", "topic", m.stateTopic.Name, "error", err)
	case !failed:
		m.Log.Warn("snapshots cannot be saved, so a restart reads all records of the open windows again; results are not affected", "topic", m.stateTopic.Name, "error", err,
			"advice", "create the topic, or grant the permissions that aggrun acls prints")
	}
}

// restoreLayouts adds the fields that snapshots have to those of the serde, and logs what is restored.
func (m *Membership) restoreLayouts(positions []checkpoint.Position) error {
	restored, bytes := 0, int64(0)
	var all []*checkpoint.Position
	for i := range positions {
		all = append(all, positions[i].Sizes()...)
	}
	for _, pos := range all {
		if pos.NoSnapshot != "" && pos.Incomplete == stream.None {
			level := slog.LevelWarn
			if pos.Takeover != nil { // that is to be expected, and tellCosts names the windows
				level = slog.LevelInfo
			}
			m.Log.Log(m.ctx, level, "a snapshot "+pos.NoSnapshot+": the records of the open windows are read again", "topic", pos.Topic, "partition", pos.ID)
		}
		if from := pos.Snapshot; from != nil {
			var err error
			if _, from.Fields, err = records.RestoreLayout(m.Serde, pos.Topic, from.Layout); err != nil {
				return err
			}
			restored, bytes = restored+1, bytes+from.Size
		}
	}
	if restored > 0 {
		m.Log.Info("restored open windows from snapshots", "snapshots", restored, "bytes", bytes)
	}
	return nil
}
