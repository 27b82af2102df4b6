package results

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/format/records"
)

// resultWith returns a record of a sink for the first minute of 1970.
func resultWith(warnings string, headers ...kgo.RecordHeader) *kgo.Record {
	r := &kgo.Record{
		Topic: "out", Key: []byte("in"), Timestamp: time.Unix(30, 0), Headers: headers,
		Value: []byte(`{"time":30,"window_size":60,"count":2,"alpha":1,"beta":2,"gamma":3,"delta":4,"epsilon":5}`),
	}
	if warnings != "" {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: records.HeaderWarnings, Value: []byte(warnings)})
	}
	return r
}

func decodedWith(t *testing.T, warnings string) *Record {
	t.Helper()
	r, err := newDecoder(nil).decode(t.Context(), resultWith(warnings))
	if err != nil {
		t.Fatal(err)
	}
	return &r
}

func TestWarningsInEachFormat(t *testing.T) {
	f := func(format, warnings, want string) {
		t.Helper()
		var out strings.Builder
		if err := NewFormatter(format, &out, nil, 0).Write(decodedWith(t, warnings)); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), want) || warnings == "" && strings.Contains(out.String(), "warnings") {
			t.Errorf("want %q in:\n%s", want, out.String())
		}
	}
	f("json", "bad-records,of-a-later-release", `"$key":"in","$warnings":["bad-records","of-a-later-release"],"time":30`)
	f("json", "", `"$key":"in","time":30`)
	f("table", "bad-records,lookup-misses", " 4  warnings: bad-records,lookup-misses\n")
	f("table", "\x1b[2J", "warnings: \ufffd[2J\n")
	f("table", "", " 4\n")
	f("csv", "bad-records", "epsilon,$warnings\nout,in,1970-01-01T00:00:30Z,60,2,1,2,3,4,5,bad-records\n")
	f("csv", "=1+1", ",5,'=1+1\n")
	f("csv", "", "epsilon\n")
}

func TestTableLeavesRoomForWarnings(t *testing.T) {
	const width = 80
	var out strings.Builder
	if err := NewFormatter("table", &out, nil, width).Write(decodedWith(t, "lookup-misses")); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if len(line) > width+1 {
			t.Errorf("this line does not fit: %s", line)
		}
	}
}

func TestViewHasTheWarningsOfTheLatestVersion(t *testing.T) {
	w := &view{decoder: newDecoder(nil)}
	var offset int64
	f := func(r *kgo.Record, want ...string) {
		t.Helper()
		offset++
		r.Offset = offset
		w.keep([]*kgo.Record{r})
		found, err := w.last(t.Context(), func(all []Series) []Series { return all })
		if err != nil || len(found) != 1 || !slices.Equal(found[0].Warnings, want) {
			t.Errorf("got %v, %v, want one result with the warnings %v", found, err, want)
		}
	}
	backfilled := kgo.RecordHeader{Key: records.HeaderBackfill, Value: []byte("1")}
	f(resultWith("lookup-misses"), "lookup-misses")
	f(resultWith("start-estimated", backfilled, endingAt(60)), "start-estimated")
	f(resultWith("", backfilled, endingAt(60)))
}
