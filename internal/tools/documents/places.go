package documents

import "strings"

// Played are the pages that TestDocuments in cmd/aggrun plays on an embedded broker: it saves their
// files and types their commands, from the first page to the last. .ci/integrations/documents does the
// same on a real Kafka, with Kafka's own tools.
var Played = []string{"docs/tutorial.md", "docs/operations/monitoring.md", "docs/guides/exporting-results.md", "docs/guides/formats.md", "docs/guides/changing-a-spec.md", "docs/guides/checking-results.md"}

// Elsewhere says where commands run that need more than that, by how they begin. Most of aggrun
// itself are not here: on pages that are not played, TestDocumentedCommands in cmd/aggrun tries them.
var Elsewhere = []struct{ Command, Where string }{
	{"aggrun dev & ", "cmd/aggrun/testdata/script/dev.txtar"}, // played pages have a cluster already
	{"bash ci/plan ", "cmd/aggrun/configrepo_test.go"},
	{"curl --fail-with-body ", ".ci/integrations/connect.py"},
	{"cue ", "spec/schema_test.go"},
	{"mkdir -p cue.mod/", "spec/schema_test.go"},
	{"export DATABASE_URL=postgres://aggrun:secret@", ".ci/integrations/metering/reader.py"},
	{"export PATH=$PWD/bin:", ".ci/integrations/documents"},
	{"go build -o bin/ ./cmd/aggrun", ".ci/integrations/documents"},
	{"go run ./cmd/aggrun demo", "cmd/aggrun/testdata/script/demo.txtar"},
	{"go test ./...", "internal/tools/ci/table.go"},
	{"helm history ", ".ci/integrations/kubernetes/releases.py"},
	{"helm rollback ", ".ci/integrations/kubernetes/releases.py"},
	{"helm upgrade ", ".ci/integrations/kubernetes/releases.py"},
	{"kafka-configs.sh ", ".ci/harness/secure"},
	{"pg_dump ", ".ci/integrations/export/guide.py"},
	{"psql --dbname ", ".ci/integrations/export/guide.py"},
	{"tar -xzf aggrun_", ".ci/integrations/deploy/check"},
	{"sudo install ", ".ci/integrations/deploy/check"},
	{"sha256sum --check ", ".ci/integrations/deploy/check"},
	{"crane ", ".ci/integrations/deploy/check"},
}

// Unavailable says which commands need what no machine of the tests has. .ci/integrations/deploy/check
// tries what they start by other means: it runs containers in an unpacked image, and a service by
// its command.
var Unavailable = []struct{ Command, Needs string }{
	{"docker ", "a container engine"},
	{"kubectl ", "a Kubernetes cluster"},
	{"sudo systemctl ", "a machine that systemd started"},
	{"journalctl ", "a machine that systemd started"},
}

// Needs returns what a command needs that no machine of the tests has; "": nothing.
func Needs(command string) string {
	for _, e := range Unavailable {
		if strings.HasPrefix(command, e.Command) {
			return e.Needs
		}
	}
	return ""
}

// RunsIn returns where a command runs if not by playing its page; "": nowhere else.
func RunsIn(command string) string {
	for _, e := range Elsewhere {
		if strings.HasPrefix(command+" ", e.Command) {
			return e.Where
		}
	}
	return ""
}

// SQLNames look like metrics, but are the table and the columns that an export adds to a database.
var SQLNames = []string{"aggrun_offsets", "aggrun_id", "aggrun_sink", "aggrun_warnings"}
