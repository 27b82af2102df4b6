package spec

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cuelang.org/go/cue/cuecontext"

	"github.com/aggrun/aggrun"

	"github.com/aggrun/aggrun/internal/toplevel"
)

func named(name string) string {
	return "pipelines:\n  " + name + ": {source: " + name + ", window: 1s, operations: mean}\n"
}

// loaded returns the files in which the pipelines at paths were found, or the error.
func loaded(paths string, exclude ...string) string {
	s, err := Load(strings.Fields(paths), Options{Exclude: exclude})
	if err != nil {
		return err.Error()
	}
	var files []string
	for _, p := range s.Pipelines {
		files = append(files, filepath.ToSlash(p.Pos("").File))
	}
	return strings.Join(files, " ")
}

func TestLinkedFolders(t *testing.T) {
	write(t, map[string]string{
		"map/..2026_01_31/a.yaml": named("a"), "map/..2026_01_31/team/deep/b.yaml": named("b"),
		"repo/v2/c.yaml": named("c"), "shared/d.yaml": named("d"),
	})
	for link, target := range map[string]string{
		"map/..data": "..2026_01_31", "map/a.yaml": "..data/a.yaml", "map/team": "..data/team", // as Kubernetes mounts a ConfigMap
		"repo/current": "v2", "repo/v2/up": "..", "repo/outside": "..", "repo/gone": "nowhere",
		"repo/lib.yaml": "../shared", "shared/back": "../repo",
	} {
		if err := os.Symlink(target, link); err != nil {
			t.Skip(err) // on Windows only administrators can make links
		}
	}
	for paths, want := range map[string]string{
		"map/...":              "map/a.yaml map/team/deep/b.yaml",
		"map/*/...":            "map/team/deep/b.yaml",
		"repo/...":             "repo/v2/c.yaml repo/lib.yaml/d.yaml",
		"shared repo/...":      "repo/v2/c.yaml shared/d.yaml",
		"repo/current repo/v2": "repo/current/c.yaml",
	} {
		if got := loaded(paths); got != want {
			t.Errorf("%s: got %s, want %s", paths, got, want)
		}
	}
}

func TestFilesOfOtherTools(t *testing.T) {
	files := map[string]string{
		"a.yaml":             named("a"),
		"kustomization.yaml": "configMapGenerator:\n- name: specs\n  files: [a.yaml]\n",
		"Chart.yaml":         "apiVersion: v2\nname: specs\nversion: 1.0.0\n",
		"topics.yaml":        "---\r\napiVersion: kafka.strimzi.io/v1\r\nkind: KafkaTopic\r\n---\r\napiVersion: v1\r\nkind: Secret\r\n",
		"templates/map.yaml": "{{- if .Values.on }}\napiVersion: v1\nkind: ConfigMap\ndata:\n  a.yaml: |\n    pipelines: {}\n{{- end }}\n",
		"compose.yaml":       "services:\n  kafka: {image: kafka}\n",
		"wind.json":          "\ufeff" + `{"type": "record", "name": "wind", "fields": []}`,
		"schema.json":        aggrun.JSONSchema(),
		"schema.cue":         aggrun.Schema(),
	}
	write(t, files)
	equal(t, loaded("./..."), "a.yaml")
	equal(t, loaded("*.yaml *.json"), "a.yaml")
	equal(t, loaded("templates"), "templates: contains no spec, only files that are excluded or belong to other tools, such as "+filepath.Join("templates", "map.yaml"))

	// A file that is named is read, and so is every file that may be meant as a spec.
	if got := loaded("a.yaml Chart.yaml"); !strings.Contains(got, "Chart.yaml:1:1: apiVersion: unknown field") {
		t.Error(got)
	}
	for _, text := range []string{
		"pipelnes: {}\n", "streams: {b: {}}\n", "b: {source: b, window: 1s}\n", "brokers: [a:9092]\n", "pipelines: [\n",
		"apiVersion: v1\nkind: Spec\n" + named("b"), "apiVersion: v1\nkind: Spec\n\"Pipeline\" : {}\n",
	} {
		write(t, map[string]string{"a.yaml": named("a"), "b.yaml": text})
		if got := loaded("."); !strings.HasPrefix(got, "b.yaml:") {
			t.Errorf("%q: %s", text, got)
		}
	}
}

func TestTopLevelFitsTheSchema(t *testing.T) {
	sc := newSchema(cuecontext.New())
	equal(t, toplevel.Names(), slices.Sorted(slices.Values(sc.known(place{}, sc.spec))))
}

func TestGlobsAndExclude(t *testing.T) {
	files := map[string]string{
		"teams/a/pipeline.yaml": named("a"), "teams/a/pipeline.md": "about", "teams/a/values.yaml": "replicas: 2\n",
		"teams/b/pipeline.yml": named("b"), "teams/b/old/pipeline.yaml": named("c"),
		"teams/.git/pipeline.yaml": "[", "teams/_draft/pipeline.yaml": "[", "odd[1].yaml": named("d"),
	}
	write(t, files)
	const a, b, c = "teams/a/pipeline.yaml", " teams/b/pipeline.yml", " teams/b/old/pipeline.yaml"
	for _, test := range []struct{ paths, exclude, want string }{
		{"teams/*/pipeline.*", "", a + b},
		{"./teams/*/pipeline.*", "", a + b},
		{"teams/**/pipeline.*", "", a + b + c},
		{"teams/[b-z]/...", "", b[1:] + c},
		{"teams/*", "values.yaml", a + b},
		{"teams/...", "values.* old", a + b},
		{"teams/...", "**/values.yaml ./teams/b/**", a},
		{"teams/...", "a/ b/old/...", b[1:]},
		{a + " teams/a/values.yaml", "values.yaml", a},
		{"odd[1].yaml", "", "odd[1].yaml"},
		{"teams/*/pipline.*", "", "teams/*/pipline.*: matches no .cue, .yaml, .yml or .json file"},
		{"teams/[a", "", "teams/[a: syntax error in pattern"},
		{a, "[a", `cannot exclude "[a": syntax error in pattern`},
		{a, "*.yaml", "there is no spec to load, because every file is excluded"},
	} {
		if got := loaded(test.paths, strings.Fields(test.exclude)...); got != test.want {
			t.Errorf("%s without %s: got %s, want %s (of %v)", test.paths, test.exclude, got, test.want, slices.Sorted(maps.Keys(files)))
		}
	}
}
