package advice

import (
	"errors"
	"fmt"
	"testing"
)

// Advice is pasted into specs by cmd/aggrun/advice_test.go.

func TestAdvise(t *testing.T) {
	forms := map[string]*Entry{"source": nil, "source.derive": nil, "source.time": {"field", "ts"}, "window": {"size", "1m"}, "sources[1]": {"topics", []string{"a", "b-*"}}}
	f := func(s Syntax, want string, edits ...Edit) {
		t.Helper()
		got := File{s, func(path string) (bool, *Entry) { short, ok := forms[path]; return ok && short == nil, short }}.Advise(edits...)
		if got.String() != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	grace, kept := Set("window.grace", "34s"), Join("sink.config", "retention.ms")
	f(YAML, "`window: {size: 1m, grace: 34s}` in the pipeline", grace)
	f(CUE, "`window: {size: \"1m\", grace: \"34s\", empty: true}` and `id: \"meter-volts\"` in the pipeline", grace, Set("window.empty", true), Set("id", "meter-volts"))
	f(JSON, "`\"sink\": {\"config\": {\"retention.ms\": -1}}` in the pipeline", Set(kept, -1))
	f(CUE, "`sink: {config: {\"retention.ms\": -1}}` in the pipeline", Set(kept, -1))
	f(CUE, "`\"_x\": \"a \\\\(b) < \\\"c\\\"\"` in source.derive", Set("source.derive._x", `a \(b) < "c"`))
	f(YAML, "`x: 'a ?? ''b'''` in source.derive, and `time: x` in the source", Set("source.derive.x", "a ?? 'b'"), Set("source.time", "x"))
	f(YAML, "`time: {field: ts, unit: ms}` in the source", Set("source.time.unit", "ms"))
	f(YAML, "`window: 5m` in the pipeline", Set("window.size", "5m"))
	f(YAML, "`{topics: [a, 'b-*'], format: json}` in place of sources[1]", Set("sources[1].format", "json"))
	f(YAML, "`series: ['true', '1e5', '007', $key, \"a\\nb\", '']` in the pipeline", Set("series", []string{"true", "1e5", "007", "$key", "a\nb", ""}))
	f(YAML, "`retention.ms` from sink.config", Remove(kept))
	f(YAML, "`idle: off` in the pipeline", Remove("source.idle"), Set("idle", "off"))
}

func TestIn(t *testing.T) {
	cause := errors.New("cause")
	err := fmt.Errorf("topic: %w", Attach(cause, Advice{Edits: []Edit{Set("id", "a")}}))
	if In("text", cause, Advice{}, err).IsZero() || !In(cause, nil, 1).IsZero() || !errors.Is(err, cause) || err.Error() != "topic: cause" {
		t.Error("an error must keep its advice, its cause and its text")
	}
}
