package specfields

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields/fieldstest"
	"github.com/aggrun/aggrun/spec"
)

func TestWhichSettingsAreUnsafe(t *testing.T) {
	for _, e := range fieldstest.Edits() {
		var want []string
		for i, source := range e.Next.Sources {
			for _, l := range source.Lookups {
				if l.Since == "" {
					want = append(want, cmp.Or(source.Path, fmt.Sprintf("sources[%d]", i))+".lookup."+l.Name+": "+LookupText(l))
				}
			}
		}
		if e.Next.Window.Empty {
			want = append(want, "window.empty: true")
		}
		if e.Next.Window.Spans != nil || e.Next.Window.Session > 0 {
			want = append(want, "window: "+WindowText(e.Next.Window))
		}
		if e.Next.Top != nil {
			want = append(want, "top: "+TopText(e.Next.Top))
		}
		if got := UnsafeToRepair(e.Next); !slices.Equal(got, want) {
			t.Errorf("with %s set, the unsafe settings are %q, want %q. A new row needs safe or safeIf", e.Field, got, want)
		}
	}
}

func TestARowWithoutADecisionIsUnsafe(t *testing.T) {
	decided := table
	t.Cleanup(func() { table = decided })
	table = slices.Concat(decided,
		[]row[spec.Pipeline]{one("motto", "Description", Nothing, "", func(p spec.Pipeline) string { return p.Description })},
		ofSources([]row[spec.Source]{one("sieve", "Where", Records, "", func(s spec.Source) string { return s.Where })}),
	)
	if got := UnsafeToRepair(spec.Pipeline{Sources: []spec.Source{{}}}); got != nil {
		t.Errorf("a pipeline that has neither setting is unsafe in %q", got)
	}
	got := UnsafeToRepair(spec.Pipeline{Description: "new", Sources: []spec.Source{{Where: "true"}}})
	if want := []string{"motto: new", "sources[0].sieve: true"}; !slices.Equal(got, want) {
		t.Errorf("the unsafe settings are %q, want %q", got, want)
	}
}
