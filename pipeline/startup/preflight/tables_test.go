package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

func TestTablesThatMayBeMisread(t *testing.T) {
	playWithoutCluster(t, "tables", func(s *scene) {
		judge := s.judging(preflight.SpecFindings)
		f := func(name, text string, want ...finding.Code) {
			judge(name, reading("t", "lookup: {s: {file: "+s.file(name, text)+", key: id}}")+", aggregates: {n: sum(s.rate)}", want...)
		}
		f("plain.csv", "id,rate,note\na,1,b\n")
		f("short.csv", "id,rate,note\na,1,b\nb,2\nc,3\n", finding.TableShortRows)
		resaved := "lookup: {s: {file: " + s.file("encoding.csv", "id,rate,note\na,1,Köln\n") + ", key: id, encoding: windows-1252}}"
		judge("encoding.csv", reading("t", resaved)+", aggregates: {n: sum(s.rate)}", finding.TableEncoding)
		f("numbers.csv", "id,rate\na,$1.990\n", finding.TableNumbers)
		f("sections.json", `{"models": {"a": {"rate": 2}}, "default": {"rate": 1}}`, finding.TableSections)
	})
}
