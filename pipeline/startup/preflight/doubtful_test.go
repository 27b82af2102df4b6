package preflight_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/twmb/franz-go/pkg/kadm"
)

// Protobuf reads many other records as messages of zeros, and its own records have no sure sign.
func TestDoubtfulFormatIsLogged(t *testing.T) {
	schema := filepath.Join(t.TempDir(), "reading.proto")
	if err := os.WriteFile(schema, []byte(`syntax = "proto3"; message Reading { string dev = 1; int32 x = 2; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	const reading, asFile = "\x0a\x01a\x10\x07", "write `format: {type: protobuf, schema: record.proto}`"
	protobuf := fmt.Sprintf("format: {type: protobuf, schema: %q}", schema)
	for _, c := range []struct{ value, source, want string }{
		{"a x=123456", "format: influx", ""},
		{"a x=12345", protobuf, "look like line protocol"}, // the field 12, of 8 bytes
		{reading, protobuf, ""},
		{reading, "format: json", asFile},
		{reading, "format: avro", asFile},
		{"hi", "format: json", "look like plain text"}, // although it is also valid Protobuf
		{"21.5", "format: text", ""},
		{"GET status=200", "format: text", ""},
	} {
		w := world.New(t, 1, nil)
		if _, err := kadm.NewClient(w.Client).CreateTopic(context.Background(), 1, 1, nil, "readings"); err != nil {
			t.Fatal(err)
		}
		w.PutTexts("readings", 0, world.Epoch, c.value)
		var log strings.Builder
		cfg := program.Config(w, "w")
		cfg.UntilEnd, cfg.Log = true, slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithTimeout(context.Background(), world.Patient)
		_, err := kafka.Run(ctx, cfg, []*planner.Plan{testkit.Parsed(t, fmt.Sprintf(world.SeriesSpec, "readings", c.source, ""))})
		cancel()
		if got := log.String(); strings.Contains(got, "code=format-doubtful") != (c.want != "") || !strings.Contains(got, c.want) {
			t.Errorf("%q with %s: want %q, got %v and\n%s", c.value, c.source, c.want, err, got)
		}
	}
}
