package member

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file writes the worker's snapshots to the state topic in the background, and prepares those that were loaded.
//
// A snapshot holds the open windows of one partition. Without it, a restart has to rebuild them by reading their
// records again, which is called replay. So a snapshot is only a cache as long as the source keeps those records, and
// it is required if the source does not. A layout lists the fields of a source in the order in which a process has
// numbered them. Each snapshot is stored with its layout, since another process may number the fields differently.

// snapshots is what a pipeline knows about its snapshots. Any goroutine may use it.
type snapshots struct {
	retention sync.Map    // by source topic: its retention as an int64 of ns if that is short (see Expires), or else 0
	required  atomic.Bool // the retention of some source topic is too short for replay
	failing   atomic.Bool // the last upload has failed, and that was logged
}

// Expires notes that a source topic keeps its records only for the given time, which is too short for replay or for
// the default wait. A retention of 0 means that the topic keeps them long enough.
func (p *Pipeline) Expires(topic string, retention time.Duration, needsSnapshots bool) {
	p.snapshots.retention.Store(topic, int64(retention))
	if needsSnapshots {
		p.snapshots.required.Store(true)
	}
}

// withRetention takes an origin, which is what the pipeline's start has found out, and returns a copy that is fit for a
// later assignment. The copy also knows the retention of source topics that were added since the start.
func (p *Pipeline) withRetention(origin checkpoint.Origin) checkpoint.Origin {
	origin.State = nil // The offsets that the state topic had at the start are out of date, and nil means unknown.
	origin.Retention = func(topic string) int64 {
		stored, _ := p.snapshots.retention.Load(topic)
		retention, _ := stored.(int64) // It is 0 for a topic that is not in the map.
		return retention
	}
	return origin
}

// uploadOutcomes carries the outcomes of uploads from the goroutines that make them to the worker's goroutine.
type uploadOutcomes struct {
	mu    sync.Mutex     // guards saved
	saved []engine.Saved // the outcomes that the worker has not taken yet, including failures
}

func (o *uploadOutcomes) add(s engine.Saved) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.saved = append(o.saved, s)
}

// take removes and returns the waiting outcomes.
func (o *uploadOutcomes) take() []engine.Saved {
	o.mu.Lock()
	defer o.mu.Unlock()
	saved := o.saved
	o.saved = nil
	return saved
}

// upload writes each snapshot to the state topic in a goroutine of its own. A later poll gives the worker the outcome,
// with the pointer to the snapshot that the partition's next commit will hold.
func (m *Membership) upload(uploads []*engine.Upload) {
	for _, u := range uploads {
		m.spawn(func() {
			layout := m.Serde.StoredLayout(u.Partition.Topic)
			// The two links are what is written: the layout, and the open windows. The extent is the topic's range of
			// offsets, and gives only a lower bound of where they begin. Write returns the true offset.
			pointer, links := u.Links(layout, m.stateTopic.Extent(), m.clock.Now())
			firstOffset, err := m.stateTopic.Write(m.ctx, links)
			pointer.First = firstOffset
			m.logUpload(u, err)
			m.uploads.add(engine.Saved{Upload: u, Pointer: pointer, Err: err})
			m.wakeWorker()
		})
	}
}

// logUpload logs the outcome of an upload, which has failed if err is not nil. If snapshots are required, a failure is
// an active problem. Otherwise it is only mentioned, because a pipeline may run without a state topic on purpose.
func (m *Membership) logUpload(u *engine.Upload, err error) {
	if m.ctx.Err() != nil {
		return // The membership has ended, which cancels its uploads.
	}
	if err == nil {
		m.Log.Debug("Saved a snapshot.", "topic", u.Partition.Topic, "partition", u.Partition.ID, "bytes", len(u.Data))
	}
	wasFailing := m.snapshots.failing.Swap(err != nil)
	switch {
	case err == nil:
		if wasFailing {
			m.Problems.Clear(finding.SnapshotsFailing)
			m.Problems.Info("Snapshots are being saved again.", "topic", m.stateTopic.Name)
		}
	case m.snapshots.required.Load():
		m.Problems.Observe(m.snapshotFailed(err, "The source does not keep the records of open windows long "+
			"enough, so a restart could lose these windows. The worker will retry."))
	case !wasFailing:
		m.Problems.Mention(m.snapshotFailed(err,
			"Results are not affected, but a restart has to read all records of the open windows again."))
	}
}

func (m *Membership) snapshotFailed(err error, consequence string) finding.Finding {
	return finding.Problem(finding.SnapshotsFailing,
		"Snapshots of open windows cannot be saved in the state topic: %s %s", words.Stop(err.Error()), consequence).
		On(m.stateTopic.Name).
		Do("Check that the topic exists, and grant the permissions that the acls command lists.").
		Run(m.Commands.ACLs()).
		With("error", err)
}

// restoreLayouts prepares the snapshots that were loaded for partitions which are being assigned. It adds the fields of
// each snapshot's layout to those that the Serde knows, and sets the snapshot's Fields for the worker. It logs how much
// is restored, and which snapshots cannot be used.
func (m *Membership) restoreLayouts(positions []checkpoint.Position) error {
	var ofAllSizes []*checkpoint.Position // A partition has one position for each window size.
	for i := range positions {
		ofAllSizes = append(ofAllSizes, positions[i].Sizes()...)
	}
	m.logUnusedSnapshots(ofAllSizes)
	restored := 0
	restoredBytes := int64(0)
	for _, pos := range ofAllSizes {
		snapshot := pos.Snapshot
		if snapshot == nil { // The open windows of this size are rebuilt by replay alone.
			continue
		}
		var err error
		snapshot.Fields, snapshot.Quoted, err = m.Serde.RestoreLayout(pos.Topic, snapshot.Layout)
		if err != nil {
			return err
		}
		restored++
		restoredBytes += snapshot.Size
	}
	if restored > 0 {
		m.Problems.Info("This worker has restored open windows from snapshots.",
			"snapshots", restored, "bytes", restoredBytes)
	}
	return nil
}

// logUnusedSnapshots logs why snapshots that commits point to are replaced by a replay.
func (m *Membership) logUnusedSnapshots(positions []*checkpoint.Position) {
	var found []finding.Finding
	for _, pos := range positions {
		reason := pos.NoSnapshot // It is empty if the snapshot is used, or if there is none.
		// If records of the open windows are gone too, they are not read again, and logCosts names the skipped windows.
		recordsAreGone := pos.Incomplete != stream.None
		if reason == "" || recordsAreGone {
			continue
		}
		f := finding.Problem(finding.SnapshotUnusable,
			"The records of the open windows are read again from partition %d of topic %s, because their snapshot %s",
			pos.ID, pos.Topic, words.Stop(reason)).
			On(pos.Topic).In(fmt.Sprint("partition ", pos.ID)).With("topic", pos.Topic, "partition", pos.ID)
		if pos.Takeover != nil || reason == checkpoint.NotChecked || reason == checkpoint.BegunNarrow {
			f.Severity = finding.Note // Another version of the spec or of aggrun has made the snapshot, so this is to be expected.
		}
		found = append(found, f)
	}
	m.Problems.Mention(found...)
}
