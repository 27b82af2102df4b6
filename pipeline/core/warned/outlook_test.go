package warned

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// affectedOneByOne asks Over for each window that ends between FinalThrough and a limit, as the engine would.
func affectedOneByOne(o Outlook, rs Ranges, limit int64) []Affected {
	var found []Affected
	var lastEnd int64
	for end := o.FinalThrough + o.Windows.Advance; end < limit; end += o.Windows.Advance {
		start := end - o.Windows.Size
		if rs.Over(start, end) == 0 {
			continue
		}
		if found == nil {
			found = []Affected{{Warning: stream.BadRecords, From: start}}
		} else if end > lastEnd+o.Windows.Advance {
			found[0].Sparse = true
		}
		found[0].To = end
		lastEnd = end
	}
	return found
}

func TestOutlookAgreesWithTheWarningsOfResults(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		windows := stream.Windows{Size: 10 * (1 + random.Int64N(3)), Advance: 10}
		o := Outlook{Windows: windows, FinalThrough: 10 * random.Int64N(15), Present: 1000}
		var rs Ranges
		for range random.IntN(4) {
			from := random.Int64N(200)
			r := Range{Warning: stream.BadRecords, From: from, To: from + 1 + random.Int64N(20)}
			if random.IntN(5) == 0 {
				r.From = stream.None
			}
			rs.Add(r, 0)
		}
		if got, want := o.Affected(rs), affectedOneByOne(o, rs, 500); !slices.Equal(got, want) {
			t.Fatalf("%+v with %v:\ngot  %v\nwant %v", o, rs, got, want)
		}
	}
}

func TestOutlook(t *testing.T) {
	f := func(o Outlook, rs Ranges, want ...Affected) {
		t.Helper()
		if got := o.Affected(rs); !slices.Equal(got, want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
	}
	const future = stream.FutureRecords
	tens := stream.Windows{Size: 10, Advance: 10}
	f(Outlook{Windows: tens, FinalThrough: 100, Present: 105},
		Ranges{{Warning: future, From: 104, To: 105}, {Warning: future, From: 251, To: 252}},
		Affected{Warning: future, From: 100, To: 110}, Affected{Warning: future, From: 250, To: 260, Upcoming: true})
	f(Outlook{Windows: tens, FinalThrough: 100, Present: 105},
		Ranges{{Warning: future, From: 100, To: 120}},
		Affected{Warning: future, From: 100, To: 110}, Affected{Warning: future, From: 110, To: 120, Upcoming: true})
	f(Outlook{Windows: tens, FinalThrough: stream.None, Present: 105},
		Ranges{Before(stream.StartEstimated, 105)}, Affected{Warning: stream.StartEstimated, From: stream.None, To: 110})

	sessions := Outlook{Windows: stream.Windows{Size: 1, Advance: 1, Reach: 50}, Gap: 5, FinalThrough: 100, Present: 105}
	f(sessions, Ranges{{Warning: future, From: 20, To: 21}, {Warning: future, From: 70, To: 71}},
		Affected{Warning: future, From: 65, To: 76})
}
