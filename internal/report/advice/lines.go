package advice

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file finds where in a user's file each edit goes.

// File is how a user has written a pipeline.
type File struct {
	Syntax Syntax
	// Form says how the value at a path is written. If it is the short form of a mapping, such as window: 1m,
	// short is the entry that it stands for.
	Form func(path string) (isMapping bool, short *Entry)
}

// Entry is a key of a mapping, and its value.
type Entry struct {
	Key   string
	Value any
}

// mapping keeps the order of its entries.
type mapping []Entry

// Advise returns the advice to make some edits. Each goes into the innermost mapping that the file has on its path.
func (f File) Advise(edits ...Edit) Advice {
	a, drafts := Advice{Edits: edits}, mapping{}
	for _, e := range edits {
		steps := split(e.Path)
		last := len(steps) - 1
		if e.Remove {
			a.Lines = append(a.Lines, Line{Delete, Join("", steps[:last]...), steps[last]})
			continue
		}
		for last > 0 && !f.isMapping(steps[:last]) {
			last--
		}
		path := Join("", steps[:last+1]...)
		if _, short := f.Form(path); short != nil && drafts.find(path) < 0 {
			drafts = append(drafts, Entry{path, mapping{*short}}) // the new mapping has to keep it
		}
		drafts = drafts.with(append([]string{path}, steps[last+1:]...), e.Value)
	}
	for _, d := range drafts {
		a.Lines = append(a.Lines, f.line(d.Key, d.Value))
	}
	return a
}

func (f File) isMapping(steps []string) bool {
	is, _ := f.Form(Join("", steps...))
	return is
}

// line returns the line that gives a path its whole value.
func (f File) line(path string, value any) Line {
	_, short := f.Form(path)
	if m, ok := value.(mapping); ok && short != nil && len(m) == 1 {
		value = m[0].Value // it can stay short
	}
	steps := split(path)
	key := steps[len(steps)-1]
	if item.MatchString(key) {
		return Line{Replace, path, f.Syntax.Value(value)}
	}
	return Line{Write, Join("", steps[:len(steps)-1]...), f.Syntax.Entry(key, value)}
}

func (m mapping) find(key string) int {
	return slices.IndexFunc(m, func(e Entry) bool { return e.Key == key })
}

// with returns m with a value at a path.
func (m mapping) with(steps []string, value any) mapping {
	i := m.find(steps[0])
	if i < 0 {
		i, m = len(m), append(m, Entry{Key: steps[0]})
	}
	if len(steps) > 1 {
		inner, _ := m[i].Value.(mapping)
		value = inner.with(steps[1:], value)
	}
	m[i].Value = value
	return m
}

var (
	item = regexp.MustCompile(`^\w+\[\d+\]$`)
	step = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[^.]+`)
)

// Join returns a path with more keys. One that has a dot is in quotes: sink.config."retention.ms".
func Join(path string, keys ...string) string {
	for _, key := range keys {
		if key == "" || strings.ContainsAny(key, `."`) {
			key = strconv.Quote(key)
		}
		path = strings.TrimPrefix(path+"."+key, ".")
	}
	return path
}

func split(path string) []string {
	steps := step.FindAllString(path, -1)
	for i, s := range steps {
		if key, err := strconv.Unquote(s); err == nil && s[0] == '"' {
			steps[i] = key
		}
	}
	return steps
}
