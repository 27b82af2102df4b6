package preflight_test

import (
	"fmt"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestSumsThatPoolSamples(t *testing.T) {
	playWithoutCluster(t, "pooledsums", func(s *scene) {
		sample := func(app, pod string, second int64) string {
			return fmt.Sprintf(`{"x":1,"at":%d,"tags":{"app":%q,"pod":%q}}`, sceneTime.Unix()+second, app, pod)
		}
		const merging = ", group_by: tags.*, without: tags.pod"
		settings := reading("t", "time: at") + merging
		twice := examples(sample("a", "1", 0), sample("a", "2", 0), sample("a", "1", 59))
		s.offline("a series has two samples in a window", settings, twice, finding.SumPoolsSamples)
		apart := examples(sample("a", "1", 0), sample("a", "2", 0), sample("a", "1", 60))
		s.offline("they are in different windows", settings, apart)
		s.offline("they share the window of a rollup", settings+", rollups: [1h]", apart, finding.SumPoolsSamples)
		s.offline("they may share a session", settings+", window: {session: 5m}", apart, finding.SumPoolsSamples)
		s.offline("lines with one time are one sample", settings, examples(sample("a", "1", 0), sample("a", "2", 0), sample("a", "1", 0)))
		s.offline("no series are merged", settings, examples(sample("a", "1", 0), sample("b", "2", 0), sample("a", "1", 1)))
		s.offline("where leaves out the other series", reading("t", "time: at", `where: 'tags.pod == "1"'`)+merging, twice)
		s.offline("a mean is right", settings+", aggregates: {n: mean(x)}", twice)
		s.offline("without removes a whole part", reading("t", "time: at")+", group_by: [tags.app, tags.pod], without: tags.pod", twice, finding.SumPoolsSamples)

		fleet := func(pods int) (all []string) {
			for i := range pods {
				all = append(all, sample("a", fmt.Sprint(i), 0))
			}
			return all
		}
		s.offline("a large fleet may not show a series twice", settings, examples(fleet(100)...), finding.SumPoolsSamples)
		s.offline("a smaller one would", settings, examples(fleet(99)...))
		s.offline("it shows one sample in each window", settings, examples(append(fleet(100), sample("a", "1", 60))...))

		metric := func(temporality int) []preflight.Described {
			point := func(pod string, second int64) string {
				return fmt.Sprintf(`{"timeUnixNano":"%d000000000","asInt":1,"attributes":[{"key":"pod","value":{"stringValue":%q}}]}`, sceneTime.Unix()+second, pod)
			}
			return examples(fmt.Sprintf(`{"resourceMetrics":[{"scopeMetrics":[{"metrics":[{"name":"m","sum":{"aggregationTemporality":%d,"dataPoints":[%s,%s,%s]}}]}]}]}`,
				temporality, point("1", 0), point("2", 0), point("1", 1)))
		}
		otlp := func(name string) string {
			return `source: {topics: t, format: otlp, where: 'name == "` + name + `"'}, group_by: attributes.*, without: attributes.pod, aggregates: {n: sum(value)}`
		}
		s.offline("deltas are meant to be added up", otlp("m"), metric(1))
		s.offline("cumulative sums are not", otlp("m"), metric(2), finding.SumPoolsSamples)
		s.offline("where still applies to them", otlp("other"), metric(2))
	})
}
