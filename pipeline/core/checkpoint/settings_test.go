package checkpoint

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
)

func TestSettings(t *testing.T) {
	of := func(change func(*spec.Pipeline)) Settings {
		p := spec.Pipeline{Name: "p", Sources: []spec.Source{{Topics: []string{"a", "b"}}}, Sink: spec.Sink{Topic: "out"}}
		change(&p)
		return SettingsOf(p)
	}
	f := func(want string, change func(*spec.Pipeline)) {
		t.Helper()
		if got := strings.Join(of(change).Changed(of(func(*spec.Pipeline) {})), "; "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if got := of(change).Changed(Settings{}); got != nil {
			t.Errorf("a checkpoint without settings differs in %q", got)
		}
	}
	f(specfields.HashSink, func(p *spec.Pipeline) { p.Sink.Topic = "other" })
	f(specfields.HashSinkFormat, func(p *spec.Pipeline) { p.Sink.Format = spec.FormatJSON })
	f(specfields.HashSinkSchema, func(p *spec.Pipeline) { p.Sink.Name = "R" })
	f(specfields.HashSinkSchema, func(p *spec.Pipeline) { p.Sink.Namespace = "n" })
	f(specfields.HashSinkSchema, func(p *spec.Pipeline) { p.Sink.Nulls = spec.NullsNaN })
	f(specfields.HashTopics, func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"a"} })
	f(specfields.HashTopics, func(p *spec.Pipeline) { p.Sources[0].Regex = "a|b" })
	f(specfields.HashTopics, func(p *spec.Pipeline) { p.Sources[0].Exclude = []string{"b"} })
	f(specfields.HashErrors, func(p *spec.Pipeline) { p.DeadLetters = "bad" })
	f(specfields.HashErrors, func(p *spec.Pipeline) { p.Late = spec.LateDeadLetter })
	f(specfields.HashErrors, func(p *spec.Pipeline) { p.OnError = spec.OnErrorSkip })
	f(specfields.HashLimits, func(p *spec.Pipeline) { p.Idle = time.Second })
	f(specfields.HashLimits, func(p *spec.Pipeline) { p.MaxSamples = 7 })
	f("", func(p *spec.Pipeline) { p.Sources[0].Topics = []string{"b", "a"} })
	f("", func(p *spec.Pipeline) { p.Sink.Format, p.DeadLetters = spec.FormatAvro, "p-dead-letter" })
	f("", func(p *spec.Pipeline) { p.Name, p.ID, p.Description, p.Sink.Partitions = "renamed", "p", "new", 3 })
}
