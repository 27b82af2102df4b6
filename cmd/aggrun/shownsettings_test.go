package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file pastes the settings and formulas that messages show. schema.json says in which places a key can go.

// hostPipelines are valid pipelines to paste into. Some settings exclude or need each other, so a setting has to work
// in one of them. Each mapping that can take a setting is written in its long form.
var hostPipelines = []string{
	`{source: {topics: [t], time: {field: at}}, window: {size: 1m}, operations: [mean], sink: {topic: out}}`,
	`{source: {topics: [t], format: {type: json}, unique: {by: [id]}}, window: {size: 1d}, operations: [mean], updates: {every: 1m}}`,
	`{source: {topics: [t]}, window: {size: 1m}, group_by: [host], max_gap: 1h, aggregates: {used: increase(x)}}`,
	`{source: {regex: t, format: {type: otlp}}, window: {size: 1m}, operations: [mean]}`,
	`{source: {topics: [t], format: {type: protobuf, schema: press.proto}}, window: {session: 1m}, group_by: [$key], operations: [mean]}`,
	`{source: {topics: [t]}, window: {from: {topic: spans}, start: {field: a}, end: {field: b}}, operations: [mean]}`,
	`{source: {topics: [t]}, window: {size: 1m}, group_by: [$partition], operations: [mean]}`,
}

// hostSurroundings are the other parts of valid specs. They are only loaded, and never given to a command.
var hostSurroundings = []string{
	`kafka: {tls: {}, sasl: {mechanism: PLAIN, username: u, password: {env: P}}}`,
	`kafka: {tls: {}, sasl: {mechanism: OAUTHBEARER, token: {env: T}}}`,
	`kafka: {tls: {}, sasl: {mechanism: OAUTHBEARER, oauth: {token_url: "https://login.invalid", client_id: c, client_secret: {env: S}}}}`,
	`registries: {p: {url: "https://registry.invalid"}}`,
	`tests: {p: {records: [{value: {at: 1767225600, x: 1}}], results: []}}`,
}

func hostSpecs() (all []string) {
	for _, pipeline := range hostPipelines {
		all = append(all, "pipelines: {p: "+pipeline+"}\n")
	}
	for _, surroundings := range hostSurroundings {
		all = append(all, all[0]+surroundings)
	}
	return all
}

// schemaNode is the part of JSON Schema that says which keys and fixed values exist.
type schemaNode struct {
	Ref                                     string                `json:"$ref"`
	Defs                                    map[string]schemaNode `json:"$defs"`
	Properties                              map[string]schemaNode
	PatternProperties                       map[string]schemaNode
	AdditionalProperties, Items, Then, Else *schemaNode
	AnyOf, OneOf, AllOf                     []schemaNode
	Enum                                    []any
}

// UnmarshalJSON treats the schemas true and false as empty.
func (n *schemaNode) UnmarshalJSON(data []byte) error {
	type plain schemaNode
	if data[0] != '{' {
		return nil
	}
	return json.Unmarshal(data, (*plain)(n))
}

// learnPlaces notes the keys below a node. A place is a path such as pipelines.p.window, in which p is any name.
func (p *paster) learnPlaces(root, n schemaNode, place string) {
	for _, value := range n.Enum {
		p.choices[fmt.Sprint(value)] = true
	}
	for _, key := range slices.Sorted(maps.Keys(n.Properties)) {
		if !slices.Contains(p.places[key], place) {
			p.places[key] = append(p.places[key], place)
		}
		p.learnPlaces(root, n.Properties[key], place+"."+key)
	}
	if n.AdditionalProperties != nil {
		p.learnPlaces(root, *n.AdditionalProperties, place+".p")
	}
	for _, named := range n.PatternProperties {
		p.learnPlaces(root, named, place+".p")
	}
	alternatives := slices.Concat(n.AnyOf, n.OneOf, n.AllOf)
	if n.Ref != "" {
		alternatives = append(alternatives, root.Defs[path.Base(n.Ref)])
	}
	for _, other := range []*schemaNode{n.Items, n.Then, n.Else} {
		if other != nil {
			alternatives = append(alternatives, *other)
		}
	}
	for _, other := range alternatives {
		p.learnPlaces(root, other, place)
	}
}

// setting pastes one or more lines of YAML at each place that has their first key, until the spec compiles.
func (p *paster) setting(text string) error {
	key, _, _ := strings.Cut(text, ":")
	var first error
	for _, host := range hostSpecs() {
		for _, place := range p.places[key] {
			pasted, ok := p.pasteAt(host, place, text)
			if !ok {
				continue
			}
			err := p.compiles(pasted)
			if err == nil {
				return nil
			}
			first = cmp.Or(first, err)
		}
	}
	return cmp.Or(first, fmt.Errorf("a spec has no place for the key %q", key))
}

var (
	outerKey  = regexp.MustCompile(`(?m)^(\w+):`)
	pasteMark = regexp.MustCompile(`(?m)^(.*)PASTE: 0$`)
)

// pasteAt puts text into a spec unchanged, in place of the keys that it sets. It reports whether the spec has the place.
func (p *paster) pasteAt(host, place, text string) (string, bool) {
	var tree map[string]any
	if err := yaml.Unmarshal([]byte(host), &tree); err != nil {
		p.t.Fatal(err)
	}
	mapping := tree
	for _, step := range strings.Split(place, ".")[1:] {
		child := mapping[step]
		if list, _ := child.([]any); len(list) > 0 {
			child = list[0]
		}
		mapping, _ = child.(map[string]any)
	}
	if mapping == nil {
		return "", false
	}
	for _, m := range outerKey.FindAllStringSubmatch(text, -1) {
		delete(mapping, m[1])
	}
	mapping["PASTE"] = 0
	marked, err := yaml.Marshal(tree)
	if err != nil {
		p.t.Fatal(err)
	}
	indent := strings.Repeat(" ", len(pasteMark.FindSubmatch(marked)[1]))
	return strings.Replace(string(marked), "PASTE: 0", strings.ReplaceAll(text, "\n", "\n"+indent), 1), true
}

// formula checks that an expression compiles, either over a window or for a single record.
func (p *paster) formula(text string) error {
	var all []error
	for _, form := range []string{"aggregates: {result: %q}", "derive: {result: %q}"} {
		err := p.setting(fmt.Sprintf(form, text))
		if err == nil {
			return nil
		}
		all = append(all, err)
	}
	return errors.Join(all...)
}

func (p *paster) compiles(text string) error {
	_, err := (&specs{paths: []string{p.write("spec.yaml", text)}, tests: true}).vet()
	return err
}

func (p *paster) write(name, text string) string {
	file := filepath.Join(p.folder, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return file
}
