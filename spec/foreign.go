package spec

// This file skips files that are not specs: those that the user excludes, and those that clearly belong to another
// tool. Every other file is read, so that a spec with a misspelled key is never ignored silently.

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/aggrun/aggrun/internal/toplevel"
)

// telltaleFields returns the fields at the top of a spec that tell it from another tool's file. They leave out databases,
// because other tools have that key too, and it is close to the data of a Kubernetes ConfigMap.
func telltaleFields() []string {
	return slices.DeleteFunc(toplevel.Names(), func(name string) bool { return name == "databases" })
}

// foreignKeys are sets of top-level keys by which the files of other tools are recognized.
var foreignKeys = [][]string{
	{"apiVersion", "kind"},            // Kubernetes
	{"apiVersion", "name", "version"}, // a Helm chart
	{"type", "name", "fields"},        // an Avro record
	{"type", "properties"},            // JSON Schema
	{"$schema", "$defs"},
	{"$schema", "definitions"},
	{"$schema", "properties"},
}

// foreignNames matches files of other tools that need no particular keys.
var foreignNames = regexp.MustCompile(`^(kustomization|(docker-)?compose(\..+)?)\.ya?ml$`)

// isForeign reports whether s is recognized as another tool's, and has no key like those of a spec.
func isForeign(s source) bool {
	if kindOf(s.name) == cueKind {
		return false
	}
	if isJSONTable(s) {
		return true
	}
	keys := topKeys(s)
	hasAll := func(set []string) bool {
		return !slices.ContainsFunc(set, func(key string) bool { return !slices.Contains(keys, key) })
	}
	return (foreignNames.MatchString(filepath.Base(s.name)) || slices.ContainsFunc(foreignKeys, hasAll)) && !likeSpec(keys)
}

// jsonRows matches the beginning of an array of objects, or of several lines with an object each.
var jsonRows = regexp.MustCompile(`^[\s\x{feff}]*(\[|\{.*\}\r?\n)\s*\{`)

// specKey matches a key that a spec has at its top, with the beginning of its mapping, or a pipeline's window.
var specKey = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`"(` + strings.Join(telltaleFields(), "|") + `)"\s*:\s*\{|"window"\s*:`)
})

// isJSONTable reports whether s has rows of data, as a lookup table beside its spec does.
func isJSONTable(s source) bool {
	return kindOf(s.name) == jsonKind && jsonRows.Match(s.data) && !specKey().Match(s.data)
}

// mayBeTable reports whether s is a file of JSON or YAML that has none of the keys of a spec. It may be a lookup table
// whose entries are named by the key, or else a spec with a misspelled key.
func mayBeTable(s source) bool {
	isOfSpec := func(key string) bool { return slices.Contains(toplevel.Names(), key) }
	isData := kindOf(s.name) == jsonKind || kindOf(s.name) == yamlKind
	return isData && !bytes.Contains(s.data, []byte("pipelines")) && !slices.ContainsFunc(topKeys(s), isOfSpec)
}

// fileSetting matches the setting file in YAML, JSON and CUE, if its value ends in the name of a JSON or YAML file.
var fileSetting = regexp.MustCompile(`\bfile["']?\s*:\s*["']?(?:[^"'\n,{}]*/)?([^"'\n,{}/]+\.(?i:json|ya?ml))\b`)

// mentionedFiles returns the names, without their folders, of the files that specs mention. A table may stay in its folder
// while its lookup is commented out or needs another tag, and then the evaluated spec does not have it.
func mentionedFiles(sources []source) map[string]bool {
	names := map[string]bool{}
	for _, s := range sources {
		for _, match := range fileSetting.FindAllSubmatch(s.data, -1) {
			names[string(match[1])] = true
		}
	}
	return names
}

// isOfKafkaAggregator reports whether s is a file for aggrun import.
func isOfKafkaAggregator(s source) bool {
	const key = "aggregated_topics"
	return kindOf(s.name) != cueKind && bytes.Contains(s.data, []byte(key)) && slices.Contains(topKeys(s), key)
}

func likeSpec(keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return Suggest(key, telltaleFields()) != "" })
}

var yamlKey = regexp.MustCompile(`^["']?([\w$-]+)["']?[ \t]*:`)

// topKeys returns the keys at the top of a file. YAML is not parsed for them, because manifests
// have several documents, and Helm's templates are not YAML yet.
func topKeys(s source) (keys []string) {
	data := bytes.TrimPrefix(s.data, []byte("\ufeff"))
	var object map[string]json.RawMessage
	if json.Unmarshal(data, &object) == nil {
		return slices.Collect(maps.Keys(object))
	}
	for line := range bytes.Lines(data) {
		if m := yamlKey.FindSubmatch(line); m != nil {
			keys = append(keys, string(m[1]))
		}
	}
	return keys
}

// strays returns a hint to use --exclude for each file that has errors and does not look like a spec. There is no hint
// if only one file was loaded.
func strays(sources []source, errs Errors) (advice Errors) {
	failed := map[string]bool{}
	for _, e := range errs {
		failed[e.Pos.File] = true
	}
	for _, s := range sources {
		if len(sources) > 1 && failed[s.name] && kindOf(s.name) != cueKind && !likeSpec(topKeys(s)) && !bytes.Contains(s.data, []byte("pipelines")) {
			advice = append(advice, Error{Pos: Position{File: s.name}, Msg: "if this file is not a spec, skip it with " +
				"--exclude " + filepath.Base(s.name)})
		}
	}
	return advice
}

// exclusions are globs, each split into the steps of a path.
type exclusions [][]string

func newExclusions(globs []string) (all exclusions, errs Errors) {
	for _, g := range globs {
		if _, err := path.Match(filepath.ToSlash(g), ""); err != nil {
			errs = append(errs, Error{Msg: fmt.Sprintf("cannot exclude %q: %v", g, err)})
			continue
		}
		// A glob matches anywhere, and a folder stands for all that is in it.
		all = append(all, steps(strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(g, "**/"), "/**"), "/...")))
	}
	return all, errs
}

// match reports whether one of the globs matches successive steps of name.
func (all exclusions) match(name string) bool {
	if len(all) == 0 {
		return false
	}
	matches := func(glob, step string) bool { ok, _ := path.Match(glob, step); return ok }
	for rest := steps(name); len(rest) > 0; rest = rest[1:] {
		for _, g := range all {
			if len(g) <= len(rest) && slices.EqualFunc(g, rest[:len(g)], matches) {
				return true
			}
		}
	}
	return false
}

func steps(name string) []string { return strings.Split(filepath.ToSlash(filepath.Clean(name)), "/") }
