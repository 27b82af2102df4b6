package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// outage is a minute in which partition 0 of two gets none of its records, one per second. Then they come.
type outage struct {
	size     time.Duration // of windows that advance by 10 s
	all      bool          // partition 1 pauses too
	empty    bool          // partition 0 had no record before
	takeover bool          // another worker gets partition 0 near the end of the pause
	repeats  int64         // records from before the pause that come again
}

// play returns the losses of partition 0. The pause is from 25 s to 85 s after today.
func (o outage) play(t *testing.T, idle time.Duration) Losses {
	sh := emptyShard(testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Window, p.Idle = spec.Window{Size: o.size, Advance: 10 * time.Second, Grace: time.Second}, idle
	}), 2)
	sh.partitionCount, sh.assignedCount = 2, 2
	sh.passes(today)
	for now := today; now < today+85; now++ {
		for i, p := range sh.partitions {
			if now < today+25 && !(i == 0 && o.empty) || i == 1 && !o.all {
				sh.reads(t, p, now, now)
			}
		}
		sh.waits(now, now+1)
		if p := sh.partitions[0]; o.takeover && now == today+80 {
			k := p.checkpoint(sh, sh.committedThrough)
			k.Replay = p.offsets.applied
			sh.restore(checkpoint.Position{Partition: p.ID, Offset: p.offsets.applied, Checkpoint: k, Stop: stream.None, End: p.progress.latestEnd}, (now+1)*1e9)
		}
	}
	p := sh.partitions[0]
	for at := today + 25 - o.repeats; at < today+85; at += 5 {
		sh.reads(t, p, today+85, at, at+1, at+2, at+3, at+4)
	}
	if p.uncommitted.losses == nil {
		return Losses{}
	}
	return *p.uncommitted.losses
}

// Records that are late since their partition was idle ask for an idle that saves them, and never for grace.
func TestLateAfterIdle(t *testing.T) {
	const tumbling, hopping = 10 * time.Second, 2 * time.Minute
	for name, c := range map[string]struct {
		outage
		records, silence, from, to int64 // s, and s after today
	}{
		"another partition goes on": {outage{size: tumbling}, 55, 61, 20, 80},
		"all pause":                 {outage{size: tumbling, all: true}, 5, 61, 20, 30},
		"late for some windows":     {outage{size: hopping}, 55, 61, -90, 80},
		"a takeover in the pause":   {outage{size: tumbling, takeover: true}, 45, 60, 20, 70},
		"before its first record":   {outage{size: tumbling, empty: true}, 55, EmptySilence / 1_000_000_000, 20, 80},
	} {
		lost := c.play(t, 10*time.Second)
		l := &lost[Idle]
		silence, alone := l.Silence()
		if want := (Gap{(today + c.from) * 1e9, (today + c.to) * 1e9}); l.Records != c.records || silence/1e9 != c.silence || !alone || l.Windows != want || lost[Late].Records > 0 {
			t.Errorf("%s: %d records after a silence of %d s, from %d s to %d s, and %d that ask for grace",
				name, l.Records, silence/1e9, l.Windows.From/1e9-today, l.Windows.To/1e9-today, lost[Late].Records)
		}
		enough := time.Duration(silence) + time.Second
		if c.empty {
			enough = 0
		}
		if lost := c.play(t, enough); lost[Idle].Records+lost[Late].Records > 0 {
			t.Errorf("%s: still late with an idle of %v", name, enough)
		}
	}
}

// Records that are behind their own partition need grace, also after a pause.
func TestDisorderAfterIdle(t *testing.T) {
	lost := outage{size: 10 * time.Second, repeats: 20}.play(t, 10*time.Second)
	silence, alone := lost[Late].Silence()
	if lost[Late].Records != 15 || lost[Late].Grace() != 16e9 || silence != 61e9 || alone || lost[Idle].Records != 60 {
		t.Errorf("%+v", lost)
	}
}

// A restart sets closed-through back to the end of the last written window. The grace that is named must
// cover how far the records had come since.
func TestTheNamedGraceIsEnoughAfterARestart(t *testing.T) {
	const hour = 3600
	start := today / hour * hour
	play := func(grace time.Duration) *Losses {
		sh := emptyShard(testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Window, p.Idle = spec.Window{Size: time.Hour, Advance: time.Hour, Grace: grace}, 0
		}), 1)
		sh.partitionCount, sh.assignedCount = 1, 1
		now, p := start+4*hour-60, sh.partitions[0]
		sh.reads(t, p, now, start, now)
		sh.waits(now, now+1)
		k := p.checkpoint(sh, sh.committedThrough)
		k.Replay = p.offsets.applied
		sh.restore(checkpoint.Position{Partition: p.ID, Offset: p.offsets.applied, Checkpoint: k, Stop: stream.None, End: p.progress.latestEnd}, (now+1)*1e9)
		sh.resetClosedThrough()
		sh.reads(t, sh.partitions[0], now+2, start+1)
		return sh.partitions[0].uncommitted.losses
	}
	named := time.Second + time.Duration(play(time.Second)[Late].Grace())
	if lost := play(named); lost != nil {
		t.Errorf("with a grace of %v the record is late again, and %v more is named", named, time.Duration(lost[Late].Grace()))
	}
}
