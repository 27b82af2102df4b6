package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"text/template/parse"

	"go.yaml.in/yaml/v3"
)

// This file checks the files that start aggrun, as far as that is possible without systemd, Compose and Helm.
// .ci/integrations/deploy/check does the rest.

const chartFolder = "../../deploy/helm/aggrun/"

func TestDeployedUnit(t *testing.T) {
	const path = "../../deploy/systemd/aggrun.service"
	for _, line := range capturesIn(t, textsOf(t, path)[0], `(?m)^Exec\w+=/usr/local/bin/aggrun (.*)`) {
		expectCommand(t, path, strings.Fields(line))
	}
	// A reload can come before the process has a handler, and systemd takes an end by SIGHUP for a clean exit.
	if !strings.Contains(textsOf(t, path)[0], "\nRestartForceExitStatus=SIGHUP\n") {
		t.Error("the unit does not restart a worker that SIGHUP has ended")
	}
}

func TestDeployedComposeFile(t *testing.T) {
	var compose struct {
		Services map[string]struct {
			Build            any
			Command, Volumes []string
			DependsOn        map[string]any `yaml:"depends_on"`
		}
	}
	decodeYAMLFile(t, "../../docker-compose.yaml", &compose)
	if compose.Services["aggrun"].Build == nil {
		t.Fatal("the service aggrun is not built from the checkout")
	}
	for name, service := range compose.Services {
		if service.Build != nil {
			expectCommand(t, "the service "+name, service.Command)
		}
		for _, volume := range service.Volumes {
			source, _, _ := strings.Cut(volume, ":")
			if _, err := os.Stat("../../" + source); err != nil {
				t.Errorf("the service %s cannot mount its volume: %v", name, err)
			}
		}
		for other := range service.DependsOn {
			if _, exists := compose.Services[other]; !exists {
				t.Errorf("the service %s depends on %s, which does not exist", name, other)
			}
		}
	}
}

func TestDeployedChartCommands(t *testing.T) {
	for _, name := range []string{"workers.yaml", "vet.yaml"} {
		list := capturesIn(t, textsOf(t, chartFolder+"templates/"+name)[0], ` args:\n((?: +[-#{].*\n)+)`)[0]
		expectCommand(t, name, capturesIn(t, list, `(?m)^ +- ([\w-]\S*)`))
	}
}

// Helm renders a misspelled value as an empty one, so each path that begins with .Values has to be in values.yaml.
func TestDeployedChartTemplates(t *testing.T) {
	paths, err := filepath.Glob(chartFolder + "templates/*")
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	defined := map[string]*parse.Tree{}
	for _, path := range paths {
		text := textsOf(t, path)[0]
		all.WriteString(text)
		tree := parse.New(path)
		tree.Mode = parse.SkipFuncCheck // The functions are Helm's.
		if _, err := tree.Parse(text, "", "", defined); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range capturesIn(t, all.String(), `include "(.+?)"`) {
		if defined[name] == nil {
			t.Errorf("the template %s is included, but not defined", name)
		}
	}
	var values map[string]any
	decodeYAMLFile(t, chartFolder+"values.yaml", &values)
	for _, path := range capturesIn(t, all.String(), `\.Values\.([\w.]+)`) {
		if !hasChartValue(values, path) {
			t.Errorf("values.yaml lacks %s", path)
		}
	}
}

// A chart can read only its own files, so it has a copy of the rules. A symbolic link would not do: it dangles once
// the chart is copied elsewhere, and Argo CD rejects it.
func TestDeployedChartRules(t *testing.T) {
	const (
		original = "deploy/prometheus/rules.yaml"
		copied   = "deploy/helm/aggrun/files/rules.yaml"
	)
	info, err := os.Lstat("../../" + copied)
	if err != nil {
		t.Fatal(err)
	}
	if !info.Mode().IsRegular() {
		t.Fatalf("%s is not a regular file", copied)
	}
	if textsOf(t, "../../"+copied)[0] != textsOf(t, "../../"+original)[0] {
		t.Errorf("the chart's rules differ from those that promtool tests. To update them, run: cp %s %s", original, copied)
	}
}

// hasChartValue reports whether a path such as image.tag exists. An empty map, such as env, takes any key.
func hasChartValue(values map[string]any, path string) bool {
	key, rest, isNested := strings.Cut(path, ".")
	value, exists := values[key]
	if !isNested {
		return exists
	}
	inner, isMap := value.(map[string]any)
	return isMap && (len(inner) == 0 || hasChartValue(inner, rest))
}

// expectCommand checks that aggrun accepts the command, the flags and the arguments of a command line.
func expectCommand(t *testing.T, where string, args []string) {
	t.Helper()
	command, rest, err := newRoot(streams{}).Find(args)
	if err != nil || !command.HasParent() {
		t.Errorf("%s: aggrun %q: no such command", where, args)
		return
	}
	err = command.ParseFlags(rest)
	if err == nil {
		err = command.ValidateArgs(command.Flags().Args())
	}
	if err != nil {
		t.Errorf("%s: aggrun %q: %v", where, args, err)
	}
}

// capturesIn returns the first group of each match. There has to be one, or the caller would check nothing.
func capturesIn(t *testing.T, text, pattern string) (captures []string) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		captures = append(captures, match[1])
	}
	if len(captures) == 0 {
		t.Fatalf("nothing matches %s", pattern)
	}
	return captures
}

func decodeYAMLFile(t *testing.T, path string, into any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(textsOf(t, path)[0]), into); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
}
