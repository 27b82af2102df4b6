package records

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// registryOf returns a registry of records with these fields. Their ids count from 1.
func registryOf(t *testing.T, fields ...string) *registry.Client {
	fake := srfake.NewRegistry()
	for i, f := range fields {
		fake.SeedSchema("t-value", i+1, i+1, sr.Schema{Schema: `{"type":"record","name":"R","fields":[` + f + `]}`})
	}
	server := httptest.NewServer(fake.Handler())
	t.Cleanup(server.Close)
	client, err := registry.New(connect.Open("source", server.URL), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return client
}

func TestWarningOfTimesInSeconds(t *testing.T) {
	const micro = `{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`
	client := registryOf(t, `{"name":"a","type":`+micro+`},{"name":"b","type":["null",`+micro+`]},`+
		`{"name":"c","type":{"type":"long","logicalType":"timestamp-micros"}},{"name":"x","type":"int"}`)
	for source, want := range map[string]string{
		`derive: {s: (b - a) / 1e6}`: `fields="[a b]"`,
		`where: a > 1.7e15`:          `fields=[a]`,
		`fields: [b, c]`:             `fields=[b]`,
		`time: a, where: b != nil`:   "",
		`where: c > 1.7e9`:           "",
	} {
		var log bytes.Buffer
		plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, source: {topics: [t, u], "+source+"}}}")
		s := New(plan, []*registry.Client{client}, nil, slog.New(slog.NewTextHandler(&log, nil)))
		for _, topic := range []string{"t", "u"} {
			var to Buffer
			to.Reserve(1)
			r := &kgo.Record{Topic: topic, Value: []byte(withID(1, "\x02\x00\x02\x02")), Timestamp: time.Unix(100, 0)}
			if err := s.Decode(t.Context(), stream.Partition{Topic: topic}, []*kgo.Record{r}, &to); err != nil {
				t.Fatal(err)
			}
		}
		if n := strings.Count(log.String(), "read in seconds"); !strings.Contains(log.String(), want) || n != min(len(want), 1) {
			t.Errorf("%s: got %s, want %s once", source, &log, want)
		}
	}
}
