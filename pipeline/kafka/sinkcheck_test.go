package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
)

// A subject outlives its topic, so the registry may refuse the schema of a sink that is still to be created.
func TestJSONToIncompatibleSubjectIsRefusedBeforeJoining(t *testing.T) {
	const text = "pipelines: {p: {window: 1s, operations: sum, source: {topics: plain, format: json}, sink: {format: avro}}}"
	w := newWorld(t, 1, map[string]int32{"plain": 1})
	w.sink = embeddedRegistry(t)
	w.putTexts("plain", 0, epoch, `{"x":1}`)
	if _, err := w.runWithLog(text); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(w.client).DeleteTopic(t.Context(), "plain-aggregated"); err != nil {
		t.Fatal(err)
	}
	before := w.state()
	_, err := w.runWithLog(strings.NewReplacer("{p:", "{q:", "avro}", "avro, nulls: nan}").Replace(text))
	if after := w.state(); err == nil || after != before {
		t.Errorf("the start gives %v\nbefore: %s\nafter: %s", err, before, after)
	}
}
