package dashboard

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kgo"
)

// docs is the page for users. `go test ./dashboard -update` writes its tables: each is the
// paragraph that follows a comment with its name.
const docs = "../docs/reference/metrics.md"

func TestDocsAreCurrent(t *testing.T) {
	page, err := os.ReadFile(docs)
	if err != nil {
		t.Fatal(err)
	}
	text := string(page)
	for name, table := range map[string]string{"pipelines": pipelineTable(), "clients": clientTable()} {
		mark := fmt.Sprintf("<!-- table of %s: go test ./dashboard -update -->\n\n", name)
		before, rest, found := strings.Cut(text, mark)
		_, after, ended := strings.Cut(rest, "\n\n")
		if !found || !ended {
			t.Fatalf("%s has no place for the table of %s", docs, name)
		}
		text = before + mark + table + "\n" + after
	}
	golden(t, docs, text)
}

func pipelineTable() string {
	var b strings.Builder
	b.WriteString("| Metric | Type and unit | Description |\n|---|---|---|\n")
	for _, m := range metrics() {
		kind, labels := fmt.Sprint(m.kind), m.labels
		if m.unit != "1" && !strings.Contains(m.name, m.unit) {
			kind += ", " + m.unit
		}
		if m.total != nil {
			kind += "<br>Per pipeline: " + m.total.word
			labels = labels[min(len(labels), len(perPartition)):]
		}
		name := "`" + m.name + "`"
		if len(labels) > 0 {
			name += " by `" + strings.Join(labels, "`, `") + "`"
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", name, kind, m.help)
	}
	b.WriteString("| `aggrun_build_info` by `version`, `goversion` | gauge | Always 1. The labels give the aggrun and Go versions. |\n")
	for _, m := range reloadMetrics {
		fmt.Fprintf(&b, "| `%s` | gauge, %s | %s |\n", m.name, m.unit, m.help)
	}
	return b.String()
}

func clientTable() string {
	return "`" + strings.Join(clientMetrics(), "`, `") + "`.\n"
}

// clientMetrics returns the names of kprom's metrics.
func clientMetrics() (all []string) {
	clients := NewClients()
	client, err := kgo.NewClient(kgo.WithHooks(clients))
	if err != nil {
		panic(err)
	}
	defer client.Close()
	descriptions := make(chan *prometheus.Desc, 100)
	clients.Describe(descriptions)
	close(descriptions)
	for d := range descriptions {
		name := quoted(d.String(), "fqName: ")
		if strings.HasSuffix(name, "_total") && !strings.Contains(name, "_buffered_") {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

// quoted returns the text in quotes that follows a word.
func quoted(text, after string) string {
	_, rest, _ := strings.Cut(text, after+`"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}
