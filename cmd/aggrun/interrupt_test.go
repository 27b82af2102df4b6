package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// interrupter is an output that cancels its command as soon as it gets a certain text.
type interrupter struct {
	buffer
	at     string
	cancel context.CancelFunc
}

func (i *interrupter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), i.at) {
		i.cancel()
	}
	return i.buffer.Write(p)
}

// interrupted runs a command line, and interrupts it when it prints a text, or before it begins if that is empty. It
// returns the exit code and both outputs together.
func (s *stage) interrupted(at string, args ...string) (code int, output string) {
	ctx, cancel := context.WithCancel(s.context())
	defer cancel()
	if at == "" {
		cancel()
	}
	environment := map[string]string{
		"AGGRUN_BROKERS":         strings.Join(s.Brokers, ","),
		"AGGRUN_SOURCE_REGISTRY": s.SourceRegistry,
		"AGGRUN_SINK_REGISTRY":   s.SinkRegistry,
		"AGGRUN_LISTEN":          "0",
	}
	env := func(name string) (string, bool) {
		value, isSet := environment[name]
		return value, isSet
	}
	out := &interrupter{at: at, cancel: cancel}
	code = execute(ctx, args, streams{out: out, err: out, env: env})
	return code, out.String()
}

func TestExitCodeAfterASignal(t *testing.T) {
	s := newStage(t)
	topic := s.history("cut", 1, "1", "--max-messages", "100", "--rate", "max", "--start", "2024-01-01T00:00:00Z")[0]
	path := s.spec(`pipelines: {MY-cut: {source: MY-cut-000, window: 1s, operations: [mean]}}`)
	input := filepath.Join(t.TempDir(), "input.json")
	if err := os.WriteFile(input, []byte(`{"value0": 1}`), 0o600); err != nil {
		t.Fatal(err)
	}
	words := strings.NewReplacer("SPEC", path, "TOPIC", topic, "NAME", s.Prefix+"cut", "INPUT", input)

	check := func(line, at string, want int) {
		t.Helper()
		args := strings.Fields(line)
		for i := range args {
			args[i] = words.Replace(args[i])
		}
		code, output := s.interrupted(at, args...)
		saysSo := strings.Count(output, "interrupted")
		if code != want || saysSo != want {
			t.Errorf("%s, at %q: exit code %d, want %d\n%s", line, at, code, want, output)
		}
	}
	check("run -f SPEC --until-end", "", 1)
	check("run -f SPEC --until-end", "Starting aggrun.", 1)
	check("run -f SPEC --until-end --close-open", "partitions assigned", 1)
	check("backfill -f SPEC --from earliest --to latest --sink NAME-trial", "", 1)
	check("audit -f SPEC --from earliest --to latest", "", 1)
	check("explain -f SPEC --at 2024-01-01T00:00:01Z", "", 1)
	check("plan -f SPEC", "", 1)
	check("list -f SPEC", "", 1)
	check("reset -f SPEC --yes", "", 1)
	check("eval -f SPEC --timestamp 2024-01-01 INPUT", "", 1)
	check("init TOPIC", "", 1)
	check("init-example --name NAME --topics 1", "", 1)
	check("tail TOPIC", "", 1)
	check("tail TOPIC --since earliest --format json", "value0", 1)
	check("produce --name NAME --topics 1 --max-messages 1000000", "", 1)

	check("run -f SPEC", "Starting aggrun.", 0)
	check("tail TOPIC --follow --format json", "value0", 0)
	check("tail TOPIC --follow", "", 0)
	check("produce --name NAME --topics 1 --frequency 1000 --rate max --start 2024-01-02", "", 0)
}

// A registry that was not given the time to answer must not be blamed.
func TestTailIsInterruptedWhileItAsksTheRegistry(t *testing.T) {
	s := newStage(t)
	topic := s.history("asks", 1, "1", "--max-messages", "1", "--rate", "max", "--start", "2024-01-01T00:00:00Z")[0]
	ctx, cancel := context.WithCancel(s.context())
	defer cancel()
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	}))
	defer silent.Close()

	var out buffer
	noEnvironment := func(string) (string, bool) { return "", false }
	args := []string{"tail", topic, "--follow", "--brokers", strings.Join(s.Brokers, ","), "--sink-registry", silent.URL}
	if code := execute(ctx, args, streams{out: &out, err: &out, env: noEnvironment}); code != 0 {
		t.Errorf("exit code %d\n%s", code, out.String())
	}
}

func TestTailNamesTheRegistryThatDoesNotRespond(t *testing.T) {
	silent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer silent.Close()
	var o tailOptions
	fs := pflag.NewFlagSet("tail", pflag.ContinueOnError)
	o.bind(fs)
	if err := fs.Parse([]string{"--sink-registry", silent.URL}); err != nil {
		t.Fatal(err)
	}
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	_, err := o.schemas(expired, "topic", nil, streams{env: func(string) (string, bool) { return "", false }})
	if err == nil || !strings.Contains(err.Error(), "the sink registry at "+silent.URL+" did not respond") {
		t.Errorf("got %v", err)
	}
}
