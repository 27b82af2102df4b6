package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestMisspelled(t *testing.T) {
	for _, c := range []struct {
		name, known string
		want        bool
	}{
		{"oders", "orders", true},
		{"order", "orders", true},
		{"orrders", "orders", true},
		{"odrers", "orders", true},
		{"ordesr", "orders", true},
		{"Web_Logs", "web.logs", true},
		{"oders-*", "orders-eu", true},
		{"abcd", "abdc", true},
		{"abc", "acb", false},
		{"orders", "orders", false},
		{"mount-a", "mount-b", false},
		{"mount-1", "mount-2", false},
		{"mount-10", "mount-1", false},
		{"mount-19", "mount-1", false},
		{"mount-1", "mount-12", false},
		{"ordr", "orders", false},
	} {
		if got := preflight.Misspelled(c.name, []string{"other", c.known}); (got == c.known) != c.want || got == "other" {
			t.Errorf("%s beside %s: got %q", c.name, c.known, got)
		}
	}
}

func TestMissingTopics(t *testing.T) {
	play(t, "spelling", func(s *scene) {
		for _, name := range []string{"orders", "sales", "mount-a", "mount-ab", "eu-zap"} {
			s.topic(name)
		}
		f := func(title, topics string) { s.with(byBackfill).check(title, reading(topics), finding.TopicMissing) }
		f("a swap", "odrers")
		f("a wrong letter at the start of a word", "arders")
		f("a wrong letter at the end of a word", "eu-zaz")
		f("a sibling is no typo", "mount-c")
		f("nor is a word of two letters", "ea-zap")
		f("the advice keeps the other topics", "[sales, odrers, mount-a]")
		f("the similar topic is listed too", "[orders, odrers]")
		memory := preflight.NewMemory()
		memory.Reads(&preflight.Topic{Name: "odrers"})
		s.with(byBackfill, remembering(memory)).check("a topic that was read is no typo", reading("odrers"), finding.TopicMissing)
	})
}
