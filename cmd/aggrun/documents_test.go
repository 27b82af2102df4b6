//go:build unix

package main

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/documents"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// TestDocuments does what the pages in documents.Played say, in one folder and on one cluster: it
// saves the files that they show, and types their commands into a shell. What a page shows of the
// output has to be there.
//
// AGGRUN_TEST_TOOLS has folders with aggrun and with Kafka's own tools. The cluster is then that of
// AGGRUN_TEST_BROKERS. .ci/integrations/documents sets both.
func TestDocuments(t *testing.T) {
	t.Parallel()
	r := newPageReader(t)
	for _, path := range documents.Played {
		r.play(documentPage(t, path))
	}
}

func documentPage(t *testing.T, path string) documents.Page {
	t.Helper()
	all := documentPages(t)
	i := slices.IndexFunc(all, func(p documents.Page) bool { return p.Path == path })
	if i < 0 {
		t.Fatalf("there is no page %s", path)
	}
	return all[i]
}

func documentPages(t *testing.T) []documents.Page {
	t.Helper()
	all, err := documents.Pages("../..")
	if err != nil || len(all) == 0 {
		t.Fatalf("%d pages, %v", len(all), err)
	}
	return all
}

// pageReader is somebody who does what pages say.
type pageReader struct {
	t        *testing.T
	folder   string
	programs string            // the PATH
	places   *strings.Replacer // addresses in the documents by those of the test
	settings string            // what was exported so far
	ctrlC    func()            // ends the last command that runs until then
}

func newPageReader(t *testing.T) *pageReader {
	r := &pageReader{t: t, folder: t.TempDir(), programs: os.Getenv("PATH")}
	brokers, source, sink := os.Getenv("AGGRUN_TEST_BROKERS"), os.Getenv("AGGRUN_TEST_SOURCE_REGISTRY"), os.Getenv("AGGRUN_TEST_SINK_REGISTRY")
	if tools := os.Getenv("AGGRUN_TEST_TOOLS"); tools != "" {
		r.programs = tools + ":" + r.programs
	} else { // TestMain has put stand-ins of the tools on the path, which are for this cluster
		c, err := embedded.Start(embedded.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		brokers, source, sink = strings.Join(c.Brokers(), ","), c.SourceRegistry(), c.SinkRegistry()
	}
	r.places = strings.NewReplacer("localhost:9092", brokers, "http://localhost:8081", source, "http://localhost:28081", sink, "9090", freePort(t))
	return r
}

// portsTried counts the ports that freePort has tried, so that it gives none twice.
var portsTried atomic.Int32

// freePort returns a port for later use. It lies below those that the system hands out, which
// other tests could take meanwhile.
func freePort(t *testing.T) string {
	t.Helper()
	for range 100 {
		port := strconv.Itoa(20_000 + os.Getpid()%500*10 + int(portsTried.Add(1)))
		if l, err := net.Listen("tcp", "127.0.0.1:"+port); err == nil && l.Close() == nil {
			return port
		}
	}
	t.Fatal("no port is free")
	return ""
}

func (r *pageReader) play(p documents.Page) {
	r.t.Helper()
	blocks := p.Blocks()
	for i, b := range blocks {
		switch {
		case b.File != "":
			if err := os.WriteFile(filepath.Join(r.folder, b.File), []byte(r.places.Replace(b.Text)), 0o600); err != nil {
				r.t.Fatal(err)
			}
		case b.Kind == "sh":
			var shown documents.Block
			if i+1 < len(blocks) && blocks[i+1].Output {
				shown = blocks[i+1]
			}
			r.enter(p.Path+":"+strconv.Itoa(b.Line), r.script(b), shown)
		}
	}
}

// script returns the commands of a block that run here.
func (r *pageReader) script(b documents.Block) string {
	var text strings.Builder
	for line := range strings.Lines(b.Text) {
		if documents.RunsIn(strings.TrimSpace(line)) == "" {
			text.WriteString(r.places.Replace(line))
		}
	}
	return text.String()
}

// enter types commands into a shell. The user of a live pipeline looks again if something is not
// there yet, and so does enter.
func (r *pageReader) enter(where, script string, shown documents.Block) {
	r.t.Helper()
	if endless(script) {
		r.begin(where, script)
		return
	}
	if strings.Contains(script, "aggrun reset ") { // it refuses while a worker runs
		r.ctrlC()
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), patient)
	defer cancel()
	for {
		out, err := r.shell(ctx, script).CombinedOutput()
		missing := notIn(string(out), shown)
		if err == nil && missing == "" {
			break
		}
		if ctx.Err() != nil {
			r.t.Fatalf("%s: %v\n%s%s\nwant the line %s", where, err, script, out, missing)
		}
		time.Sleep(200 * time.Millisecond)
	}
	for line := range strings.Lines(script) {
		if strings.HasPrefix(line, "export ") {
			r.settings += line
		}
	}
}

// endless reports whether commands run until Ctrl-C.
func endless(script string) bool {
	runs := strings.Contains(script, "aggrun run ") && !strings.Contains(script, "--until-end") && !strings.Contains(script, "--dry-run")
	return runs || strings.HasSuffix(script, "&\n") || strings.Contains(script, "--follow")
}

// begin types commands that run until the test ends. They end with it even if it is killed, since
// that closes the pipe which they hold.
func (r *pageReader) begin(where, script string) {
	r.t.Helper()
	ended, end, err := os.Pipe()
	if err != nil {
		r.t.Fatal(err)
	}
	var out buffer
	cmd := r.shell(context.Background(), "(cat <&3; kill -- -$$) &\n"+script)
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles, cmd.SysProcAttr = &out, &out, []*os.File{ended}, &syscall.SysProcAttr{Setpgid: true}
	err = cmd.Start()
	ended.Close()
	if err != nil {
		r.t.Fatal(err)
	}
	stop := sync.OnceFunc(func() {
		end.Close()
		_ = cmd.Wait()
	})
	r.ctrlC = stop
	r.t.Cleanup(func() {
		stop()
		if r.t.Failed() {
			r.t.Logf("%s\n%s%s", where, script, out.String())
		}
	})
}

func (r *pageReader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", r.settings+script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = r.folder, append(os.Environ(), "PATH="+r.programs), 10*time.Second
	return cmd
}

// notIn returns the first line that a page shows and that is not in the output. Numbers and spaces
// may differ, unless the page shows records. Three dots stand for what the page leaves out.
func notIn(output string, shown documents.Block) string {
	form := likeness
	if shown.Kind == "json" {
		form = strings.TrimSpace
	}
	var there []string
	for line := range strings.Lines(output) {
		there = append(there, form(line))
	}
	for line := range strings.Lines(shown.Text) {
		if line != "...\n" && !slices.Contains(there, form(line)) {
			return line
		}
	}
	return ""
}

var figures = regexp.MustCompile(`[-−]?[0-9][0-9.,:TZ-]*`)

func likeness(line string) string {
	return strings.Join(strings.Fields(figures.ReplaceAllString(line, "0")), " ")
}

// TestDocumentedCommands tries the commands of the pages that TestDocuments does not play.
func TestDocumentedCommands(t *testing.T) {
	all := documentPages(t)
	t.Chdir("../..")
	for _, p := range all {
		if slices.Contains(documents.Played, p.Path) {
			continue
		}
		files := map[string]string{}
		for _, b := range p.Blocks() {
			if b.File != "" {
				files[b.File] = filepath.Join(t.TempDir(), filepath.Base(b.File))
				if err := os.WriteFile(files[b.File], []byte(b.Text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			for _, args := range typedLines(strings.Join(b.Commands(), "\n")) {
				for i, word := range args {
					if path := files[word]; path != "" {
						args[i] = path
					}
				}
				tryTyped(t, p.Path+":"+strconv.Itoa(b.Line), args)
			}
		}
	}
}

// TestDocumentedSpecs checks that the specs in the documents are valid, and that vet has nothing to say about their expressions.
func TestDocumentedSpecs(t *testing.T) {
	found := 0
	for _, p := range documentPages(t) {
		for _, b := range p.Blocks() {
			if b.Kind != "yaml" || !strings.Contains("\n"+b.Text, "\npipelines:") || p.Path == "docs/reference/spec.md" { // spec/ has a test for it
				continue
			}
			found++
			path := filepath.Join(saveNamedBlocks(t, p), "spec.yaml") // It may need a lookup table of the page.
			if err := os.WriteFile(path, []byte(b.Text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, plans, err := (&specs{paths: []string{path}}).load()
			if err != nil {
				t.Errorf("%s:%d: %v", p.Path, b.Line, err)
				continue
			}
			for _, plan := range plans {
				for _, f := range preflight.ExpressionFindings(plan) {
					t.Errorf("%s:%d: %v", p.Path, b.Line, f)
				}
			}
		}
	}
	if found < 5 {
		t.Errorf("%d specs", found)
	}
}

// saveNamedBlocks writes the files that a page shows to a new folder, and returns that folder.
func saveNamedBlocks(t *testing.T, p documents.Page) string {
	t.Helper()
	folder := t.TempDir()
	for _, b := range p.Blocks() {
		if b.File == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(folder, filepath.Base(b.File)), []byte(b.Text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}
