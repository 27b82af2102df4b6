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

// docs is the page for users. `go test ./dashboard -update` writes its tables: each ends
// at an empty line after a comment with its name.
const docs = "../docs/reference/metrics.md"

func TestDocsAreCurrent(t *testing.T) {
	page, err := os.ReadFile(docs)
	if err != nil {
		t.Fatal(err)
	}
	text := string(page)
	for name, table := range map[string]string{"pipelines": pipelineTable(), "clients": clientTable()} {
		mark := fmt.Sprintf("<!-- table of %s: go test ./dashboard -update -->\n", name)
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
	b.WriteString("| metric | type | unit | labels | one value for a pipeline | meaning |\n|---|---|---|---|---|---|\n")
	for _, m := range metrics() {
		labels, word := make([]string, len(m.labels)), ""
		for i, l := range m.labels {
			if labels[i] = "`" + l + "`"; m.total != nil && i < len(perPartition) {
				labels[i] = "(" + labels[i] + ")"
			}
		}
		if m.total != nil {
			word = m.total.word
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s | %s |\n", m.name, m.kind, m.unit, strings.Join(labels, ", "), word, m.help)
	}
	b.WriteString("| `aggrun_build_info` | gauge | 1 | `version`, `goversion` | | Always 1. The labels are the versions of aggrun and of Go. |\n")
	for _, m := range reloadMetrics {
		fmt.Fprintf(&b, "| `%s` | gauge | %s | | | %s |\n", m.name, m.unit, m.help)
	}
	return b.String()
}

func clientTable() string {
	var b strings.Builder
	b.WriteString("| metric | type | unit | meaning |\n|---|---|---|---|\n")
	for _, m := range clientMetrics() {
		fmt.Fprintf(&b, "| `%s` | counter | %s | %s. |\n", m[0], m[1], m[2])
	}
	return b.String()
}

// clientMetrics returns the name, unit and help of kprom's metrics.
func clientMetrics() (all [][3]string) {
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
		name, help := quoted(d.String(), "fqName: "), quoted(d.String(), "help: ")
		if strings.HasSuffix(name, "_total") && !strings.Contains(name, "_buffered_") {
			what := strings.Split(strings.TrimSuffix(name, "_total"), "_")
			all = append(all, [3]string{name, what[len(what)-1], strings.TrimSuffix(help, ".")})
		}
	}
	slices.SortFunc(all, func(a, b [3]string) int { return strings.Compare(a[0], b[0]) })
	return all
}

// quoted returns the text in quotes that follows a word.
func quoted(text, after string) string {
	_, rest, _ := strings.Cut(text, after+`"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}
