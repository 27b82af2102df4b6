package records

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestWarningOfDecimalsInJSON(t *testing.T) {
	value := []byte(`{"schema":{"fields":[{"field":"price","name":"org.apache.kafka.connect.data.Decimal"},{"field":"note"}]},
		"payload":{"x":1,"price":"1234","note":"AJw=","level":{"scale":1,"value":"fQ=="}}}`)
	serde := func(source string) (*Serde, *bytes.Buffer) {
		var log bytes.Buffer
		plan := testkit.Parsed(t, "pipelines: {p: {window: 1s, operations: sum, source: {topics: t, format: json, "+source+"}}}")
		return New(plan, []*registry.Client{nil}, nil, slog.New(slog.NewTextHandler(&log, nil))), &log
	}
	for source, want := range map[string]string{
		`within: payload`: `fields="[level price]"`,
		`within: payload, fields: x, where: price > 1`: "fields=[price]",
		`fields: "payload.level.*"`:                    "fields=[payload.level]",
		`within: payload, fields: x`:                   "",
	} {
		s, log := serde(source)
		if s.WarnOfDecimals("t", []*kgo.Record{{Value: value}}); !strings.Contains(log.String(), want) || (log.Len() == 0) != (want == "") {
			t.Errorf("%s: got %s, want %s", source, log, want)
		}
	}
	// The topic had no record at the start.
	s, log := serde(`within: payload, fields: "**"`)
	var to Buffer
	to.Reserve(1)
	err := s.Decode(t.Context(), stream.Partition{Topic: "t"}, []*kgo.Record{{Topic: "t", Value: value, Timestamp: time.Unix(100, 0)}}, &to)
	if err != nil || !strings.Contains(log.String(), "decimal.handling.mode=double") {
		t.Errorf("got %s, %v", log, err)
	}
}
