package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestTextsOfSliceWarnings(t *testing.T) {
	playWithoutCluster(t, "slices", func(s *scene) {
		f := s.judging(preflight.SpecFindings)
		slice := reading("t", "where: hash(b) % 2 == 0")
		f("a slice splits groups", slice+", group_by: a", finding.SliceSplitsGroups)
		f("only entries of a map can be hashed", slice+", group_by: tags.*", finding.SliceSplitsGroups)
		sources := "sources: [{topics: t, format: json, where: hash(a) % 2 == 0}, {topics: u, format: json, where: hash(b) % 2 == 0}]"
		f("two sources differ", sources+", sink: out, group_by: [a, b]", finding.SliceSplitsGroups)
		f("their topics have their own groups", sources+", sink: out, group_by: [a, b, $topic]")
		f("or their own sinks", sources+", sink: '{topic}-out', group_by: [a, b]")
		ranking := slice + ", sink: mid, group_by: [a, b], top: {n: 3, by: n}"
		f("top in a slice", ranking, finding.TopInSlice)
		f("top of each value", slice+", group_by: [a, b], top: {n: 3, by: n, per: a}", finding.TopInSlice)
		f("a second stage ranks again", beside(ranking, reading("mid")+", group_by: b, top: {n: 3, by: n}"))
		f("a second stage does not rank", beside(ranking, reading("mid")), finding.TopInSlice)
	})
}
