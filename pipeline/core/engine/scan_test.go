package engine

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
)

// runToEnd reads what has arrived, as a run under --until-end does. It returns the most windows that were open at once.
func (s *scene) runToEnd() (mostHeld int) {
	s.restart(func(pos *checkpoint.Position) { pos.Stop = pos.End.High })
	s.worker.ScanFirst()
	for s.step(); !s.worker.Finished(); s.step() {
		for id, offsets := range s.worker.TakeUnscanned() {
			for offset := offsets.From; offset < offsets.To; {
				b := s.batch(id, offset)
				s.worker.NoteScanned(b)
				offset = b.Next
			}
		}
		mostHeld = max(mostHeld, s.worker.Held())
	}
	return mostHeld
}

// history has a record for each second of the five hours before noon, which are all there at noon.
func history() []delivery { return producer(0, -5*3600, 0, func(int64) int64 { return 0 }) }

func TestAScanKeepsWindowsOpenForUnsortedHistory(t *testing.T) {
	devices := slices.Repeat(history(), 3)
	s := newScene(t, "window: 1m", 1, devices)
	s.runToEnd()
	// The last three windows stay open for the next run, because they ended less than two minutes before the last record.
	if want := int64(3 * (5*3600 - 180)); s.counted != want {
		t.Errorf("counted %d records, want %d", s.counted, want)
	}
	s.expectShortenedBy()

	s = newScene(t, "window: {size: 1m, grace: 1s}", 1, devices)
	s.runToEnd()
	if s.worker.Losses()[Late].Records == 0 {
		t.Error("no record is late under a grace period that the spec sets")
	}
}

func TestAScanHoldsNothingForSortedOrLateRecords(t *testing.T) {
	later := producer(0, 0, 5*3600, func(int64) int64 { return 6 * 3600 })
	tooLate := []delivery{{time: -3600, arrival: 6 * 3600}}
	s := newScene(t, "window: 1m", 1, history(), later, tooLate)
	for range 2 {
		if held := s.runToEnd(); held > 250 {
			t.Errorf("%d of 300 windows were open at once", held)
		}
		s.now += 6 * 3600e9
	}
	if late := s.worker.Losses()[Late].Records; late != 1 {
		t.Errorf("%d records are late, want 1", late)
	}
}

func TestNoRecordIsLateAfterAFailedScan(t *testing.T) {
	s := newScene(t, "window: 1m", 1, slices.Repeat(history(), 2))
	s.restart(func(pos *checkpoint.Position) { pos.Stop = pos.End.High })
	s.worker.ScanFirst()
	s.step()
	s.worker.TakeUnscanned()
	s.worker.AbandonScan()
	for !s.worker.Finished() {
		s.step()
	}
	if want := int64(2 * (5*3600 - 180)); s.counted != want {
		t.Errorf("counted %d records, want %d", s.counted, want)
	}
}

func TestAScanGivesWayToMaxReplay(t *testing.T) {
	s := newScene(t, "window: 1m, max_replay: 5000", 1, slices.Repeat(history(), 3))
	s.runToEnd()
	s.expectShortenedBy(ByReplay)
	if len(s.writtenAt) < 290 || s.worker.Losses()[Late].Records == 0 {
		t.Errorf("%d windows were written, and %d records are late", len(s.writtenAt), s.worker.Losses()[Late].Records)
	}
}
