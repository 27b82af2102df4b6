package embedded_test

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// The folders in testdata were recorded with the releases whose names they have. Each has the dev folder, and in
// schemas.json what its source registry answered. The journals have the requests that today's srfake would refuse or
// number differently, and the topic example-000 has three records with the last schema.
var releases = []string{"0.1.0", "0.9.0"}

// contents are the answers of a registry.
type contents struct {
	Subjects map[string]map[int]int `json:"subjects"` // the id of each version
	IDs      map[int]string         `json:"ids"`      // the text of each schema
}

func contentsOf(t *testing.T, cl *sr.Client) contents {
	t.Helper()
	c := contents{Subjects: map[string]map[int]int{}, IDs: map[int]string{}}
	all, err := cl.AllSchemas(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range all {
		if c.Subjects[s.Subject] == nil {
			c.Subjects[s.Subject] = map[int]int{}
		}
		c.Subjects[s.Subject][s.Version] = s.ID
	}
	for id := 1; ; id++ {
		s, err := cl.SchemaByID(t.Context(), id)
		if err != nil {
			wantCode(t, "the first unused id", err, 40403, "not found")
			return c
		}
		c.IDs[id] = s.Schema
	}
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func writeFile(t *testing.T, dir, name string, text []byte) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// recorded returns a copy of the dev folder of a release, and what that release answered.
func recorded(t *testing.T, release string) (dir string, want contents) {
	t.Helper()
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", release, "dev"))); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(readFile(t, "testdata", release, "schemas.json"), &want); err != nil {
		t.Fatal(err)
	}
	return dir, want
}

// visit opens a folder, calls f, and closes the folder.
func visit(t *testing.T, dir string, f func(*embedded.Cluster, *sr.Client)) {
	t.Helper()
	c := start(t, embedded.Options{Dir: dir})
	f(c, client(t, c.SourceRegistry()))
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
}

func wantContents(t *testing.T, when, dir string, want contents) {
	t.Helper()
	visit(t, dir, func(_ *embedded.Cluster, cl *sr.Client) {
		if got := contentsOf(t, cl); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %v\nwant %v", when, got, want)
		}
	})
}

const journal = "source-registry.json"

// withoutNumbers returns a journal as releases up to 0.9.0 read and write it.
func withoutNumbers(t *testing.T, text []byte) []byte {
	t.Helper()
	var changes []struct {
		Method string          `json:"method"`
		Path   string          `json:"path"`
		Body   json.RawMessage `json:"body,omitempty"`
	}
	if err := json.Unmarshal(text, &changes); err != nil {
		t.Fatal(err)
	}
	text, err := json.MarshalIndent(changes, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestReleasedFoldersKeepTheirIDs(t *testing.T) {
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			dir, want := recorded(t, release)
			original := readFile(t, dir, journal)
			writeFile(t, dir, journal+".new", original[:len(original)/2]) // An earlier migration has crashed.

			wantContents(t, "during the migration", dir, want)
			migrated := readFile(t, dir, journal)
			if numbered := bytes.Count(migrated, []byte(`"id":`)); numbered != bytes.Count(original, []byte(`"POST"`)) {
				t.Errorf("%d registrations have an id:\n%s", numbered, migrated)
			}
			if !bytes.Equal(withoutNumbers(t, migrated), original) {
				t.Errorf("the migration has changed what 0.9.0 reads:\n%s", migrated)
			}
			wantContents(t, "after the migration", dir, want)

			visit(t, dir, func(c *embedded.Cluster, cl *sr.Client) {
				records := kafka(t, c, kgo.ConsumeTopics("example-000")).PollFetches(t.Context()).Records()
				if len(records) != 3 {
					t.Errorf("read %d records, want 3", len(records))
				}
				for _, r := range records {
					s, err := cl.SchemaByID(t.Context(), int(binary.BigEndian.Uint32(r.Value[1:])))
					if err != nil || !strings.Contains(s.Schema, "example_000") {
						t.Errorf("record %d has the schema %s: %v", r.Offset, s.Schema, err)
					}
				}
			})
		})
	}
}

func TestFailedMigrationKeepsTheJournal(t *testing.T) {
	dir, _ := recorded(t, "0.9.0")
	original := readFile(t, dir, journal)
	if err := os.Mkdir(filepath.Join(dir, journal+".new"), 0o755); err != nil {
		t.Fatal(err)
	}
	if _, err := embedded.Start(embedded.Options{Dir: dir}); err == nil {
		t.Error("the folder opens, although its journal cannot be written")
	}
	if !bytes.Equal(readFile(t, dir, journal), original) {
		t.Error("the journal has changed")
	}
}

// After a rollback, 0.9.0 derives the numbers of later registrations too, and drops all numbers when it writes.
func TestNumbersSurviveARollback(t *testing.T) {
	dir, want := recorded(t, "0.9.0")
	visit(t, dir, func(_ *embedded.Cluster, cl *sr.Client) {
		f := func(subject, schema string, id, version int) {
			t.Helper()
			s, err := cl.CreateSchema(t.Context(), subject, sr.Schema{Schema: schema})
			if err != nil || s.ID != id || s.Version != version {
				t.Errorf("%s in %s has id %d and version %d, want %d and %d: %v", schema, subject, s.ID, s.Version, id, version, err)
			}
		}
		f("erased", `"long"`, 2, 1)
		f("gap", `"null"`, len(want.IDs)+1, 4)
		if _, err := cl.DeleteSubject(t.Context(), "again", sr.SoftDelete); err != nil {
			t.Fatal(err)
		}
		f("again", `"int"`, len(want.IDs)+2, 1)
		wantCode(t, "deleting the latest version", cl.DeleteSchema(t.Context(), "gap", -1, sr.SoftDelete), 42202, "positive number")
		want = contentsOf(t, cl)
	})
	wantContents(t, "after a restart", dir, want)
	writeFile(t, dir, journal, withoutNumbers(t, readFile(t, dir, journal)))
	wantContents(t, "after a rollback", dir, want)
}

// 0.9.0 does not open a folder whose journal has a change that it would have refused.
func TestJournalHasOnlyWhatTheLastReleaseAccepts(t *testing.T) {
	dir := t.TempDir()
	visit(t, dir, func(c *embedded.Cluster, _ *sr.Client) {
		f := func(request, body, refusal string) {
			t.Helper()
			before, _ := os.ReadFile(filepath.Join(dir, journal))
			method, path, _ := strings.Cut(request, " ")
			req, err := http.NewRequestWithContext(t.Context(), method, c.SourceRegistry()+path, strings.NewReader(body))
			if err != nil {
				t.Fatal(err)
			}
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			answer, _ := io.ReadAll(resp.Body)
			recorded := !bytes.Equal(before, readFile(t, dir, journal))
			if ok := resp.StatusCode == http.StatusOK; ok != (refusal == "") || ok != recorded || !strings.Contains(string(answer), refusal) {
				t.Errorf("%.50s %.50s: got %s, recorded: %t, want %q", request, body, answer, recorded, refusal)
			}
		}
		const plain = `{"schema":"\"int\""}`
		referring := func(subject string) string {
			return `{"schema":"\"long\"","references":[{"name":"n","subject":"` + subject + `","version":1}]}`
		}
		f("PUT /config", `{"compatibility":"NONE"}`, "")
		f("PUT /config", `{"compatibility":"FULL","normalize":true}`, "only the compatibility")
		f("PUT /config/a", `{"compatibility":"FULL","alias":"b"}`, "only the compatibility")
		f("PUT /config/a", `{"compatibility":null}`, "only the compatibility")
		f("PUT /config/a", `{"compatibility":"FULL"}`, "")
		f("DELETE /config/a", "", "")
		f("DELETE /config", "", "does not support")
		f("PUT /mode/a", `{"mode":"READONLY"}`, "does not support")
		f("PUT /contexts/.c/config", `{"compatibility":"FULL"}`, "does not support")

		f("POST /subjects/"+strings.Repeat("s", 255)+"/versions", plain, "")
		f("POST /subjects/"+strings.Repeat("s", 256)+"/versions", plain, "255 bytes")
		f("POST /subjects/a%00/versions", plain, "NUL")
		f("POST /subjects/big/versions", `{"schemaType":"PROTOBUF","schema":"`+strings.Repeat("<", 1<<18)+`"}`, "1 MiB")
		f("POST /subjects/b/versions", `{"schema":"\"int\"","ruleSet":{"enableAt":"ALL"}}`, "does not support")
		f("POST /subjects/b/versions", plain, "")
		f("POST /subjects/b/versions", referring("b"), "its own subject")
		f("POST /subjects/a/versions", referring("b"), "")
		f("POST /subjects/b/versions", referring("a"), "its own subject")

		f("DELETE /subjects/:.:a", "", "context")
		f("DELETE /subjects/a", "", "")
		f("DELETE /subjects/b", "", "")
		f("POST /subjects/b/versions", plain, "permanently")
		f("DELETE /subjects/a?permanent=true", "", "")
		f("POST /subjects/b/versions", plain, "")

		// For 0.9.0, a subject stays soft-deleted when its last version is erased.
		f("DELETE /subjects/b", "", "")
		f("DELETE /subjects/b/versions/1?permanent=true", "", "")
		f("POST /subjects/b/versions", plain, "")
	})
	if text := readFile(t, dir, journal); bytes.Count(text, []byte("/subjects/b?permanent=true")) != 2 {
		t.Errorf("b was not purged before each revival:\n%.3000s", text)
	}
}

func TestSubjectOutlivesItsLastVersion(t *testing.T) {
	dir := t.TempDir()
	for version := 1; version <= 3; version += 2 { // The second round follows a restart.
		visit(t, dir, func(_ *embedded.Cluster, cl *sr.Client) {
			if version == 1 {
				cl.SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatFull}, "s")
			}
			for _, want := range []int{version, version + 1} {
				s, err := cl.CreateSchema(t.Context(), "s", sr.Schema{Schema: `"int"`})
				if level := cl.Compatibility(t.Context(), "s")[0].Level; err != nil || s.Version != want || level != sr.CompatFull {
					t.Fatalf("got version %d and level %v, want %d and FULL: %v", s.Version, level, want, err)
				}
				if err := cl.DeleteSchema(t.Context(), "s", want, sr.SoftDelete); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

func TestStoredNumbersDecide(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, dir, journal, []byte(`[{"method":"POST","path":"/subjects/s/versions","body":{"schema":"\"int\""},"id":7,"version":3}]`))
	visit(t, dir, func(_ *embedded.Cluster, cl *sr.Client) {
		if s, err := cl.SchemaByVersion(t.Context(), "s", 3); err != nil || s.ID != 7 {
			t.Errorf("version 3 is %+v: %v", s, err)
		}
		if s, err := cl.CreateSchema(t.Context(), "s", sr.Schema{Schema: `"long"`}); err != nil || s.ID != 8 || s.Version != 4 {
			t.Errorf("the next version is %+v: %v", s, err)
		}
	})
}
