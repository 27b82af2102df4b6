package spec

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun"
)

// TestImportedSchema loads files that the cue tool accepts with a copy of the schema.
func TestImportedSchema(t *testing.T) {
	const rest = `operations: ["mean"]`
	for name, text := range map[string]string{
		"whole spec":    `aggrun.#Spec & {pipelines: a: {source: "a", window: "10s", ` + rest + `}}`,
		"embedded":      "aggrun.#Spec\n" + `pipelines: a: {source: "a", window: "10s", ` + rest + `}`,
		"pattern":       "pipelines: [aggrun.#PipelineName]: aggrun.#Pipeline\n" + `pipelines: a: {source: "a", window: "10s", ` + rest + `}`,
		"definition":    `#Usual: aggrun.#Pipeline & {window: "10s", ` + rest + "}\n" + `pipelines: a: #Usual & {source: "a"}`,
		"embedded in":   `#Usual: {aggrun.#Pipeline, window: "10s", ` + rest + "}\n" + `pipelines: a: #Usual & {source: "a"}`,
		"nested":        `#Usual: aggrun.#Pipeline & {window: size: "10s", ` + rest + "}\n" + `pipelines: a: #Usual & {source: "a", window: grace: "1s"}`,
		"in a list":     `#Usual: aggrun.#Pipeline & {sources: [{topics: "a"}], window: "10s", ` + rest + "}\n" + `pipelines: a: #Usual & {sources: [{where: "x"}]}`,
		"own spec":      `#Site: aggrun.#Spec & {pipelines: a: window: "10s"}` + "\n" + `#Site & {pipelines: a: {source: "a", ` + rest + `}}`,
		"single values": `_size: aggrun.#Span & "10s"` + "\n" + `pipelines: a: {source: aggrun.#Topics & ["a"], window: _size, operations: [...aggrun.#Operation] & ["mean"]}`,
		"default":       `#Usual: aggrun.#Pipeline & {window: *"10s" | aggrun.#Span, ` + rest + "}\n" + `pipelines: a: #Usual & {source: "a"}`,
	} {
		t.Run(name, func(t *testing.T) {
			s := loadFiles(t, map[string]string{
				"cue.mod/module.cue":                              "module: \"example.org/pipelines\"\nlanguage: version: \"v0.14.0\"\n",
				"cue.mod/pkg/github.com/aggrun/aggrun/schema.cue": aggrun.Schema(),
				"pipelines/a.cue":                                 "package pipelines\n\nimport \"github.com/aggrun/aggrun\"\n\n" + text + "\n",
				"pipelines/b.yaml":                                named("b"),
				"env/prod.cue":                                    "kafka: brokers: \"a:9092\"\npipelines: [string]: late: \"dead_letter\"\n",
			}, Options{})
			equal(t, s.Kafka.Brokers, []string{"a:9092"})
			equal(t, len(s.Pipelines), 2)
			equal(t, s.Pipelines[0].Window.Size, 10*time.Second)
			equal(t, s.Pipelines[0].Late, LateDeadLetter)
		})
	}
}
