package spec

// This file says where a field belongs that the user has written in another place.

import (
	"regexp"
	"slices"
	"strings"

	"cuelang.org/go/cue"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// misplaced reports an unknown field of the mapping at p if the schema has a field of that name elsewhere, and returns
// whether it did. If the schema has the name in several places, these mean different things, so the message lists them
// and leaves the choice to the user.
func (c checker) misplaced(pos Position, p place, name string, v cue.Value) bool {
	var homes []string
	for _, general := range likelyHomes(c.homesOf(name, p), v) {
		homes = append(homes, specific(general, p))
	}
	if len(homes) == 0 {
		return false
	}
	text := "unknown field here; it belongs at %s"
	if len(homes) == 1 && homes[0] == join(p.path, name) {
		// The place is right, but the user has written a path such as window.size as a single key.
		text = "a key cannot contain dots, so %s has to be written as nested keys"
	}
	if move := c.move(p, name, homes, v); move.IsZero() {
		c.add(pos, join(p.path, name), text, strings.Join(homes, " or at "))
	} else {
		c.add(pos, join(p.path, name), text+". Remove it here, and write %s", homes[0], move)
	}
	return true
}

// otherNames maps the names that settings have in other tools to their paths in a pipeline.
var otherNames = map[string]string{
	"filter": "source.where", "filters": "source.where",
	"dedup": "source.unique", "dedupe": "source.unique", "deduplicate": "source.unique", "distinct": "source.unique",
	"input": "source", "inputs": "sources", "output": "sink", "destination": "sink",
	"keyby": "group_by", "partitionby": "group_by", "select": "aggregates", "metrics": "aggregates",
}

// ourName returns the setting that a name from another tool stands for, as a path from p, or "". known has the fields of p.
func ourName(p place, name string, known []string) string {
	ours := otherNames[bare(name)]
	if p.general == "pipelines.*" {
		return ours
	}
	if inSource, ok := strings.CutPrefix(ours, "source."); ok && slices.Contains(known, inSource) {
		return inSource
	}
	return ""
}

// likelyHomes uses the value to choose between two settings of one name. For example, "time: start" belongs in the sink,
// while any other time belongs in the source.
func likelyHomes(homes []string, v cue.Value) []string {
	text, _ := v.String()
	for home, values := range map[string][]string{
		"pipelines.*.sink.time":  {string(SinkTimeStart), string(SinkTimeMiddle), string(SinkTimeEnd)},
		"pipelines.*.source.key": {string(KeyInt32), string(KeyInt64)},
	} {
		if slices.Contains(homes, home) && slices.Contains(values, text) {
			return []string{home}
		}
	}
	if i := slices.Index(homes, "pipelines.*.sink.time"); i >= 0 && len(homes) > 1 {
		return slices.Delete(homes, i, i+1)
	}
	return homes
}

var belowPipeline = regexp.MustCompile(`^(pipelines\.[a-z][a-z0-9-]*)(?:\.|$)(.*)`)

// move returns the advice to move a plain value to where it belongs. The advice is zero unless there is exactly one
// such place, and it is within the pipeline.
func (c checker) move(p place, name string, homes []string, v cue.Value) advice.Advice {
	from, to := belowPipeline.FindStringSubmatch(p.path), belowPipeline.FindStringSubmatch(homes[0])
	value, ok := plainValue(v)
	if len(homes) > 1 || from == nil || to == nil || !ok {
		return advice.Advice{}
	}
	if _, one := c.at.mappings[from[1]+".source"]; !one && strings.HasPrefix(to[2], "source.") {
		return advice.Advice{} // any of its sources may be meant
	}
	return c.at.file(from[1]).Advise(advice.Remove(advice.Join(from[2], name)), advice.Set(to[2], value))
}

// plainValue returns v as a Go value for use in advice. ok is false if v is not a string, boolean, integer or list of
// strings, or if it has a URL with credentials, which a message must not show.
func plainValue(v cue.Value) (value any, ok bool) {
	var list []string
	switch v.Kind() {
	case cue.StringKind, cue.BoolKind, cue.IntKind:
		ok = v.Decode(&value) == nil
	case cue.ListKind:
		ok = v.Decode(&list) == nil
		value = list
	}
	text := advice.JSON.Value(value)
	return value, ok && redact(text) == text
}

var ofSpans = regexp.MustCompile(`\.window\.(from|start|end)\b`)

// homesOf returns the general paths at which the schema has a field called name, which may contain dots. If there are
// several, it returns those nearest to p. The fields under window.from, window.start and window.end repeat those of a
// source and are seldom meant, so other paths are preferred unless p is there too.
func (sc *schema) homesOf(name string, p place) []string {
	if sc.homes == nil {
		sc.settle(place{}, sc.spec)
	}
	all := slices.DeleteFunc(slices.Clone(sc.homes), func(home string) bool { return !strings.HasSuffix("."+home, "."+name) })
	if usual := slices.DeleteFunc(slices.Clone(all), ofSpans.MatchString); len(usual) > 0 && !ofSpans.MatchString(p.general) {
		all = usual
	}
	for around := p.general; around != ""; around = parent(around) {
		if near := slices.DeleteFunc(slices.Clone(all), func(home string) bool { return !strings.HasPrefix(home, around+".") }); len(near) > 0 {
			return near
		}
	}
	return all
}

// specific replaces the stars of a general path by the names in p, and source by the item of sources that p is in.
func specific(general string, p place) string {
	steps, names := strings.Split(general, "."), strings.Split(p.path, ".")
	for i, s := range strings.Split(general, ".") {
		switch prefix := strings.Join(strings.Split(general, ".")[:i+1], "."); {
		case i < len(names) && strings.HasPrefix(p.general+".", prefix+"."):
			steps[i] = names[i]
		case s == "*":
			steps[i] = "NAME"
		}
	}
	return strings.Join(steps, ".")
}
