package initspec

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestEveryShapeGetsAProposal checks that no shape of a value keeps aggrun init from proposing a spec. The
// field is tried under names that make it a candidate for time, groups and within.
func TestEveryShapeGetsAProposal(t *testing.T) {
	dir := t.TempDir()
	for _, shape := range testkit.Shapes() {
		for _, name := range []string{"x", "timestamp", "payload"} {
			if shape.Format != spec.FormatJSON && name != "x" {
				continue
			}
			named := shape
			named.Record = strings.Replace(shape.Record, `{"x":`, `{"`+name+`":`, 1)
			if text, err := proposeForShape(t, dir, named); err != nil || !strings.Contains(text, "pipelines:") || strings.Contains(text, "%!") {
				t.Errorf("%s as %s: %v\n%s", shape.Name, name, err, text)
			}
		}
	}
}

func proposeForShape(t *testing.T, dir string, shape testkit.Shape) (text string, err error) {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("%s: panic: %v\n%s", shape.Name, p, debug.Stack())
		}
	}()
	schemas, topic := localrun.NewRegistry(), "t"+strings.ReplaceAll(shape.File, ".", "-")
	if err := os.WriteFile(filepath.Join(dir, topic+shape.File), []byte(shape.Schema), 0o600); err != nil {
		return "", err
	}
	p, err := producer.New(schemas, dir)
	if err != nil {
		return "", err
	}
	writer, err := p.Topic(topic, spec.Source{Format: shape.Format})
	if err != nil {
		return "", err
	}
	value, err := writer.Value(nil, []byte(shape.Record))
	if err != nil {
		return "", err
	}
	s := &Sample{topic: topic, taken: time.Unix(testkit.ShapeTime, 0), order: map[string]int{}}
	var all []*kgo.Record
	for i := range 3 {
		all = append(all, &kgo.Record{Topic: topic, Offset: int64(i), Timestamp: s.taken.Add(time.Duration(i) * time.Second), Key: []byte(shape.Value), Value: value})
	}
	if err := s.decode(t.Context(), func(string) (*registry.Client, error) { return schemas.Client, nil }, all, all); err != nil {
		return "", err
	}
	text, _, err = Propose(s, func(string) ([]finding.Finding, error) { return nil, nil })
	return text, err
}
