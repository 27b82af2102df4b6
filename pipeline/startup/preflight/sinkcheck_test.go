package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// A subject outlives its topic, so the registry may refuse the schema of a sink that is still to be created.
func TestJSONToIncompatibleSubjectIsRefusedBeforeJoining(t *testing.T) {
	const text = "pipelines: {p: {window: 1s, operations: sum, source: {topics: plain, format: json}, sink: {format: avro}}}"
	w := world.New(t, 1, map[string]int32{"plain": 1})
	w.Sink = embeddedRegistry(t)
	w.PutTexts("plain", 0, world.Epoch, `{"x":1}`)
	if _, err := program.RunWithLog(w, text); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(w.Client).DeleteTopic(t.Context(), "plain-aggregated"); err != nil {
		t.Fatal(err)
	}
	before := state(w)
	_, err := program.RunWithLog(w, strings.NewReplacer("{p:", "{q:", "avro}", "avro, nulls: nan}").Replace(text))
	if after := state(w); err == nil || after != before {
		t.Errorf("the start gives %v\nbefore: %s\nafter: %s", err, before, after)
	}
}
