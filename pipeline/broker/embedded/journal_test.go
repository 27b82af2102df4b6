package embedded

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

// Journals up to 0.9.0 have requests and no ids. The stored records need the ids that those releases gave.
func TestJournalGivesTheReleasedIDs(t *testing.T) {
	register := func(subject, schema string) change {
		body, err := json.Marshal(sr.Schema{Schema: schema})
		if err != nil {
			t.Fatal(err)
		}
		return change{Method: http.MethodPost, Path: "/subjects/" + subject + "/versions", Body: body}
	}
	remove := func(path string) change { return change{Method: http.MethodDelete, Path: "/subjects/" + path} }

	for name, between := range map[string][]change{
		"a run after aggrun reset": {remove("a"), remove("a?permanent=true"), register("a", `"int"`)},
		"a permanent delete":       {remove("a?permanent=true")},
	} {
		t.Run(name, func(t *testing.T) {
			changes := []change{register("a", `"int"`)}
			changes = append(changes, between...)
			changes = append(changes, register("b", `"long"`))
			text, err := json.Marshal(changes)
			if err != nil {
				t.Fatal(err)
			}
			path := filepath.Join(t.TempDir(), "journal.json")
			if err := os.WriteFile(path, text, 0o644); err != nil {
				t.Fatal(err)
			}

			r, err := openRegistry(path)
			if err != nil {
				t.Fatal(err)
			}
			for id, want := range map[int]string{1: `"int"`, 2: `"long"`} {
				var got sr.Schema
				a := change{Method: http.MethodGet, Path: "/schemas/ids/" + strconv.Itoa(id)}.do(r.handler())
				if err := json.Unmarshal(a.body.Bytes(), &got); err != nil || got.Schema != want {
					t.Errorf("schema id %d is %s, want %s: %v", id, got.Schema, want, err)
				}
			}
		})
	}
}
