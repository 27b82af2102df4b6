package specwriter

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/spec"
)

// Whatever a name holds, the loader reads the same name, and nothing else.
func TestNamesStayNames(t *testing.T) {
	names := []string{
		"on", "Null", "010", "1e3", "_1", "~", "a: b", "a #b", "[a]", "a,b", `"`, `\`, " a ", "a\nsink: x", "a\r\u0085\u2028b", "\x1b[2J\x00\x7f",
		"$record.a", "Größe", "😀", "\ufeff", "<<", "-", strings.Repeat("long ", 40),
	}
	var s Spec
	s.In("pipelines", func() {
		s.In("p", func() {
			s.Comment("%s", strings.Join(names, " "))
			s.Offer("group_by", Scalar("a\nb"))
			s.In("sources", func() {
				s.Item(func() {
					s.Set("topics", "t")
					s.SetList("fields", names)
					s.SetList("exclude_fields", names)
				})
			})
			s.Set("window", "90s")
			s.Set("operations", "mean")
		})
	})
	loaded, err := spec.LoadYAML("draft", []byte(s.String()))
	if err != nil {
		t.Fatalf("%v\n%s", err, &s)
	}
	p := loaded.Pipelines[0]
	if from := p.Sources[0]; !slices.Equal(from.Fields, names) || !slices.Equal(from.ExcludeFields, names) || p.Window.Size != 90*time.Second || len(p.GroupBy) > 0 {
		t.Errorf("%+v\n%s", p, &s)
	}
}

func TestPipelineName(t *testing.T) {
	for topic, want := range map[string]string{"lsst.sal.MTM1M3_x": "lsst-sal-mtm1m3-x", "1m": "topic-1m", "___": "topic", "-a-": "a"} {
		if got := PipelineName(topic); got != want {
			t.Errorf("%s: %s, want %s", topic, got, want)
		}
	}
}
