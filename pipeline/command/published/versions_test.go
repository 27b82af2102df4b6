package published

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// version returns a record of a topic, or nil for "". The word tombstone removes its value, and the others are its headers.
func version(topic, words string) *kgo.Record {
	if words == "" {
		return nil
	}
	r := &kgo.Record{Topic: topic, Value: []byte("{}")}
	for word := range strings.FieldsSeq(words) {
		if word == "tombstone" {
			r.Value = nil
			continue
		}
		key, value, _ := strings.Cut(word, "=")
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "aggrun-" + key, Value: []byte(value)})
	}
	return r
}

func TestLatest(t *testing.T) {
	const (
		live      = "pipeline=p"
		final     = "written-ns=1"
		earlier   = "backfill=x written-ns=2"
		later     = "backfill=x written-ns=3"
		withdrawn = " tombstone"
	)
	for _, c := range []struct{ what, inSink, inUpdates, want string }{
		{"absent", "", "", ""},
		{"without updates", live, "", "sink"},
		{"expired from the sink", "", final, "updates"},
		{"never revised", live, final, "sink updates"},
		{"revised", live, later, "updates"},
		{"revised without a time", live, "backfill=x", "updates"},
		{"revised after a backfill", earlier, later, "updates"},
		{"backfilled without updates", later, final, "sink"},
		{"revised, and backfilled without updates", later, earlier, "sink"},
		{"backfilled with another updates topic", later + " updates-topic=other", earlier, "sink"},
		{"revised while a backfill was running", later + " updates-topic=updates", earlier, "updates"},
		{"backfilled with the same values", later + " updates-topic=updates", final, "sink updates"},
		{"withdrawn", later + withdrawn, "", ""},
		{"withdrawn from both topics", later + withdrawn + " updates-topic=updates", later + withdrawn, ""},
		{"revised, and withdrawn without updates", later + withdrawn, earlier, ""},
		{"revised after a withdrawal", earlier + withdrawn, later, "updates"},
		{"withdrawn, and backfilled without updates", later, earlier + withdrawn, "sink"},
	} {
		v := Versions{InSink: version("sink", c.inSink), InUpdates: version("updates", c.inUpdates)}
		var topics []string
		for _, r := range v.Latest() {
			topics = append(topics, r.Topic)
		}
		if got := strings.Join(topics, " "); got != c.want {
			t.Errorf("%s: the latest version is in %q, want %q", c.what, got, c.want)
		}
	}
}
