package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestMeansOfMeans(t *testing.T) {
	playWithoutCluster(t, "stagemeans", func(s *scene) {
		f := s.judging(preflight.StageFindings)
		const mean, ofMeans = ", aggregates: {x: mean(x)}", ", aggregates: {n: mean(x)}"
		f("a mean of means", secondStage("", ofMeans, mean), finding.MeanOfMeans)
		f("a mean of sums", secondStage("", ofMeans, ""))
		f("the highest mean", secondStage("", ", aggregates: {n: max(x)}", mean))
		f("the mean per session", secondStage("", ofMeans+", window: {size: 1m, grace: 3h}", mean+", window: {session: 1m, max: 1h}"))
	})
}
