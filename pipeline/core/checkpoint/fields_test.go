package checkpoint_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/specfields/fieldstest"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
	"github.com/rogpeppe/go-internal/txtar"
	"go.yaml.in/yaml/v3"
)

// This file generates the table of which setting changes which hash. It makes each edit of edits.txtar to a real spec,
// compiles both versions, and compares their hashes.

var update = flag.Bool("update", false, "write "+fieldsTable)

const (
	editsFile   = "testdata/hashes/edits.txtar"
	fieldsTable = "testdata/hashes/fields.md"
)

// baseSpec is a pipeline in which some settings take effect, and the edits of those settings.
type baseSpec struct {
	Title    string
	Pipeline yaml.Node
	Edits    []settingEdit
}

// settingEdit gives the setting at a path such as source.where another value. Note says what is special about the case.
type settingEdit struct {
	Set, Note string
	To        any
}

func TestWhichSettingChangesWhichHash(t *testing.T) {
	dir, archive := extractEdits(t)
	var table strings.Builder
	table.Write(archive.Comment)
	var bases []baseSpec
	if err := yaml.Unmarshal(archive.Files[0].Data, &bases); err != nil {
		t.Fatal(err)
	}

	// window.from is read into a spec.Source, but has no setting for the key.
	edited := []string{"Window.Spans.From.Key"}
	for _, base := range bases {
		text, err := yaml.Marshal(&base.Pipeline)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&table, "\n## %s\n\n```yaml\n%s```\n\n", base.Title, text)
		table.WriteString("| Setting | New value | Fingerprint | Settings | ResultVersion | CarryMark | Identity | Basis | unique | Note |\n")
		table.WriteString(strings.Repeat("|---", 10) + "|\n")
		old := compileEdited(t, dir, base, settingEdit{Set: "name", To: "p"})
		for _, e := range base.Edits {
			next := compileEdited(t, dir, base, e)
			differing := fieldstest.Differing(old.Spec, next.Spec)
			if len(differing) == 0 {
				t.Errorf("%s: the edit of %s changes no field of spec.Pipeline", base.Title, e.Set)
			}
			edited = append(edited, differing...)
			cells := slices.Concat([]string{"`" + e.Set + "`", "`" + flowText(t, e.To) + "`"}, hashCells(old, next), []string{noteOf(e, old, next)})
			fmt.Fprintf(&table, "| %s |\n", strings.Join(cells, " | "))
		}
	}
	for _, field := range fieldstest.Fields() {
		if !slices.Contains(edited, field) {
			t.Errorf("spec.Pipeline.%s has no row in %s: add an edit that changes it to %s", field, fieldsTable, editsFile)
		}
	}

	if *update {
		if err := os.WriteFile(fieldsTable, []byte(table.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	golden, err := os.ReadFile(fieldsTable)
	if err != nil {
		t.Fatal(err)
	}
	if string(golden) != table.String() {
		t.Errorf("%s is out of date. Run this test with -update, and read the diff: a change in an existing row means "+
			"that a released hash has changed", fieldsTable)
	}
}

// extractEdits writes the files of editsFile to a folder, where the specs find their tables and schemas.
func extractEdits(t *testing.T) (dir string, archive *txtar.Archive) {
	t.Helper()
	archive, err := txtar.ParseFile(editsFile)
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	if err := txtar.Write(archive, dir); err != nil {
		t.Fatal(err)
	}
	return dir, archive
}

// compileEdited returns the plan of a base spec after one edit. The path name stands for the name of the pipeline.
func compileEdited(t *testing.T, dir string, base baseSpec, e settingEdit) *planner.Plan {
	t.Helper()
	var pipeline map[string]any
	if err := base.Pipeline.Decode(&pipeline); err != nil {
		t.Fatal(err)
	}
	name := "p"
	if e.Set == "name" {
		name = fmt.Sprint(e.To)
	} else {
		setAt(pipeline, strings.Split(e.Set, "."), e.To)
	}
	text, err := json.Marshal(map[string]any{"pipelines": map[string]any{name: pipeline}})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "pipeline.json")
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{file, filepath.Join(dir, "connections.yaml")}, spec.Options{})
	if err != nil {
		t.Fatalf("%s, with %s set to %v: %v", base.Title, e.Set, e.To, err)
	}
	plan, err := planner.Compile(loaded.Pipelines[0], planner.Options{})
	if err != nil {
		t.Fatalf("%s, with %s set to %v: %v", base.Title, e.Set, e.To, err)
	}
	return plan
}

// setAt sets a value in nested mappings, and adds the mappings that are missing.
func setAt(mapping map[string]any, path []string, value any) {
	if len(path) == 1 {
		mapping[path[0]] = value
		return
	}
	inner, ok := mapping[path[0]].(map[string]any)
	if !ok {
		inner = map[string]any{}
		mapping[path[0]] = inner
	}
	setAt(inner, path[1:], value)
}

// flowText returns a value as one line of YAML.
func flowText(t *testing.T, value any) string {
	t.Helper()
	var node yaml.Node
	if err := node.Encode(value); err != nil {
		t.Fatal(err)
	}
	node.Style |= yaml.FlowStyle
	text, err := yaml.Marshal(&node)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(text))
}

// hashCells returns a cell for each of the seven hashes.
func hashCells(old, next *planner.Plan) []string {
	was := old.Sources[0]
	is := next.Sources[0]
	return []string{
		shortNames(next.Fingerprint.Changed(old.Fingerprint)),
		shortNames(next.Settings.Changed(old.Settings)),
		cellOf(old.Fingerprint.ResultVersion(old.Spec.Sink), next.Fingerprint.ResultVersion(next.Spec.Sink)),
		cellOf(uint32(old.CarryMark), uint32(next.CarryMark)),
		identityCell(old.Identity(sourceTopic), next.Identity(sourceTopic)),
		cellOf(was.Basis, is.Basis),
		cellOf(was.Unique.Label, is.Unique.Label),
	}
}

// sourceTopic is read by every base spec, before and after each edit.
const sourceTopic = "in-1"

// notStored is the cell of a hash that neither version has.
const notStored = "n/a"

// cellOf compares two hashes, where 0 stands for none.
func cellOf(old, next uint32) string {
	switch {
	case old != next:
		return "yes"
	case old == 0:
		return notStored
	}
	return ""
}

func identityCell(old, next checkpoint.Identity) string {
	if old == next && old == (checkpoint.Identity{}) {
		return notStored
	}
	var parts []string
	add := func(name string, was, is uint32) {
		if was != is {
			parts = append(parts, name)
		}
	}
	add("Frame", old.Frame, next.Frame)
	add("Rows", old.Rows, next.Rows)
	add("Fields", old.Fields, next.Fields)
	add("Limits", old.Limits, next.Limits)
	return strings.Join(parts, ", ")
}

// shortNames lists the hashes that differ. Those with long names in package specfields get short ones.
func shortNames(hashes []string) string {
	short := map[string]string{
		specfields.HashFields: "fields", specfields.HashSmallSample: "small sample", specfields.HashTables: "tables",
		specfields.HashSharedSink: "shared sink", specfields.HashShard: "shard", specfields.HashSinkSchema: "sink schema",
		specfields.HashTopics: "topics", specfields.HashErrors: "errors", specfields.HashLimits: "limits",
	}
	for i, name := range hashes {
		if shorter, ok := short[name]; ok {
			hashes[i] = shorter
		}
	}
	return strings.Join(hashes, ", ")
}

// noteOf returns the note of an edit, and names the other settings whose values follow the edited one. Without that, the
// table would attribute their hashes to it.
func noteOf(e settingEdit, old, next *planner.Plan) string {
	var others []string
	for _, c := range specfields.Changes(old.Spec, next.Spec) {
		path, _, _ := strings.Cut(c.Path, " ") // such as "sink.topic of 1d"
		isEdited := strings.HasPrefix(path+".", e.Set+".") || strings.HasPrefix(e.Set, path+".")
		if !isEdited && !slices.Contains(others, "`"+path+"`") {
			others = append(others, "`"+path+"`")
		}
	}
	if others == nil {
		return e.Note
	}
	return strings.TrimSpace(e.Note + " This also changes " + strings.Join(others, ", ") + ".")
}
