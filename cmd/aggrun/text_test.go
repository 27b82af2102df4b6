package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// TestPlainTextTopics checks what tail and plan say about topics of plain text.
func TestPlainTextTopics(t *testing.T) {
	t.Parallel()
	c, err := embedded.Start(embedded.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers()...), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	initCase{topic: "lines", values: []string{"[INFO] job <i> is done\n"}}.fill(t, client)
	initCase{topic: "batched", values: []string{"<syslog> web-1 app: one\n<syslog> web-2 app: two\n"}}.fill(t, client)
	flags := []string{"--brokers", strings.Join(c.Brokers(), ","), "--source-registry", c.SourceRegistry(), "--sink-registry", c.SinkRegistry()}

	tail := completed(t, append([]string{"tail", "lines", "--format", "json"}, flags...)...)
	if !strings.Contains(tail.stdout, `"value":"[INFO] job `) {
		t.Errorf("tail: %s%s", tail.stdout, tail.stderr)
	}
	for source, want := range map[string]string{
		"topics: lines":                 "look like plain text. If they are, write `format: text`",
		"topics: lines, format: json":   "look like plain text. If they are, write `format: text`",
		"topics: batched, format: text": "lines-batched",
	} {
		path := filepath.Join(t.TempDir(), "spec.yaml")
		text := "pipelines: {p: {source: {" + source + "}, window: 1s, aggregates: {n: count()}}}"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		plan := completed(t, append([]string{"plan", "-f", path}, flags...)...)
		if said := strings.Join(strings.Fields(plan.stdout+plan.stderr), " "); !strings.Contains(said, want) {
			t.Errorf("%s: want %q in:\n%s%s", source, want, plan.stdout, plan.stderr)
		}
	}
}
