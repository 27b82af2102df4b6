package plan_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file plays the cases in testdata, most of which are named after the source file that they test. A case has one
// command on each line, and the whole report of a command follows it, indented by a tab. `go test -update` writes the
// reports.
//
//	spec p: {source: a, window: 1m, operations: max}
//	offline | 1m => 2m
//		p: change: changed; applies to results written after the deployment
//		...
//
// The command spec sets the base, with further pipelines on lines that begin with two spaces. Other commands take that
// spec with the edits that follow the bars:
//
//	old => new     replaces the first occurrence of a text
//	old += more    adds a comma and a setting after it
//	+ q: {...}     adds a pipeline
//	- q            removes a pipeline
//
// The commands offline and online review the edits, tables prints the migration, and schemas prints the schema files.
// Their flags are in parse. casecluster_test.go has the commands that change the cluster. The files of the archive are
// beside the spec, and the clock shows 2026-06-01T00:00:00Z when a case begins.

var update = flag.Bool("update", false, "write the reports into the cases in testdata")

func TestCases(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(paths) == 0 {
		t.Fatalf("found no cases: %v", err)
	}
	t.Parallel()
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txtar"), world.Virtually(func(t *testing.T) { play(t, path) }))
	}
}

// player is the state of one case.
type player struct {
	t       *testing.T
	dir     string                   // has the files of the archive
	base    string                   // the pipelines, one on each line
	loaded  map[string]spec.Pipeline // by their text, because loading takes longer than most reviews
	cluster *world.World             // nil until a command needs it
	changes []func(*kafka.Config)    // of the configuration with which commands reach the cluster
	out     strings.Builder          // of the current command
}

func play(t *testing.T, path string) {
	p := &player{t: t, dir: t.TempDir(), loaded: map[string]spec.Pipeline{}}
	archive, err := txtar.ParseFile(path)
	p.must(err)
	p.must(txtar.Write(archive, p.dir))
	var played strings.Builder
	lines := strings.SplitAfter(string(archive.Comment), "\n")
	for i := 0; i < len(lines); {
		first := i + 1
		take := func(prefix string) (text string) {
			for ; i < len(lines) && strings.HasPrefix(lines[i], prefix); i++ {
				text += lines[i]
			}
			return text
		}
		command := lines[i]
		i++
		command += take("  ")
		want := take("\t")
		got := p.report(command)
		if got != want && !*update {
			t.Errorf("%s:%d: %sgot:\n%swant:\n%s", path, first, command, got, want)
		}
		played.WriteString(command + got)
	}
	if *update {
		archive.Comment = []byte(played.String())
		p.must(os.WriteFile(path, txtar.Format(archive), 0o644))
	}
}

func (p *player) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *player) printf(format string, args ...any) { fmt.Fprintf(&p.out, format+"\n", args...) }

// report runs a command, and returns its output as the case has it.
func (p *player) report(command string) (indented string) {
	p.out.Reset()
	command = strings.TrimSpace(command)
	if pipelines, isSpec := strings.CutPrefix(command, "spec "); isSpec {
		p.base = strings.ReplaceAll(pipelines, "\n  ", "\n")
	} else if command != "" && !strings.HasPrefix(command, "#") {
		p.do(p.parse(command))
	}
	for line := range strings.Lines(strings.ReplaceAll(p.out.String(), p.dir+string(filepath.Separator), "")) {
		indented += "\t" + line
	}
	return indented
}

// command is a parsed line of a case.
type command struct {
	name  string
	args  []string
	after []string // the texts after the bars

	options                     plan.Options
	alone, back, both           bool
	full, findings              bool
	survey, role                string
	key, header, avro, protobuf string
}

func (p *player) parse(line string) command {
	parts := strings.Split(line, " | ")
	words := strings.Fields(parts[0])
	c := command{name: words[0], after: parts[1:]}
	c.options = plan.Options{Offline: c.name == "offline", Group: "g", Flags: []string{"-f", "specs"}}
	flags := flag.NewFlagSet(c.name, flag.ContinueOnError)
	path := func(to *string, name, usage string) {
		flags.Func(name, usage, func(value string) error { *to = filepath.Join(p.dir, value); return nil })
	}
	list := func(to *[]string, name, usage string) {
		flags.Func(name, usage, func(value string) error { *to = strings.Split(value, ","); return nil })
	}
	flags.BoolVar(&c.alone, "alone", false, "review without a base")
	flags.BoolVar(&c.back, "back", false, "take the edited spec for the base, and review the way back")
	flags.BoolVar(&c.both, "both", false, "review the edits, and then the way back")
	flags.BoolVar(&c.full, "full", false, "also print what the text of a report repeats, and what was not checked")
	flags.BoolVar(&c.findings, "findings", false, "print only the findings")
	flags.BoolVar(&c.options.KeepOpen, "keep-open", false, "as --keep-open-windows")
	flags.StringVar(&c.role, "role", "", "as --role")
	flags.StringVar(&c.key, "key", "", "the key of records")
	flags.StringVar(&c.header, "header", "", "a header of records, as NAME=VALUE")
	path(&c.options.Schemas, "schemas", "as --schemas")
	path(&c.options.BaseSchemas, "base-schemas", "as --base-schemas")
	path(&c.survey, "survey", "a file with the postgres.Survey that the database answers, in JSON")
	path(&c.avro, "avro", "a file with the Avro schema of records")
	path(&c.protobuf, "protobuf", "a file with the Protobuf schema of records")
	list(&c.options.Only, "only", "as --only")
	list(&c.options.Invalid, "invalid", "the pipelines of the base that cannot be compiled")
	flags.Func("registries", "the URLs of the source registry and the sink registry", func(value string) error {
		source, sink, _ := strings.Cut(value, ",")
		c.options.Registries = map[string]string{spec.SourceRegistry: source, spec.SinkRegistry: sink}
		return nil
	})
	p.must(flags.Parse(words[1:]))
	c.args = flags.Args()
	return c
}

func (p *player) do(c command) {
	switch c.name {
	case "offline", "online":
		next := p.edited(c.after)
		if !c.back {
			p.review(c, next, p.base)
		}
		if c.both {
			p.printf("and back:")
		}
		if c.back || c.both {
			p.review(c, p.base, next)
		}
	case "tables":
		o := plan.MigrationOptions{Database: "db", Role: c.role, Offline: p.cluster == nil, Schemas: c.options.Schemas}
		sql, err := plan.Migration(p.t.Context(), p.config(o.Offline), p.plans(p.edited(c.after)), o)
		p.out.WriteString(sql)
		p.failed(err)
	case "schemas":
		files, err := plan.SchemaFiles(p.t.Context(), p.config(false), p.plans(p.edited(c.after)))
		p.failed(err)
		for _, f := range files {
			p.printf("%s: %s in place of %s", f.Topic, f.Name, f.Replaces)
			if p.out.Write(f.Text); f.Text == nil {
				p.printf("no file: %s", f.Problem)
			}
		}
	default:
		p.changeCluster(c)
	}
}

// failed prints an error, and reports whether there is one.
func (p *player) failed(err error) bool {
	if err != nil {
		p.printf("failed: %v", err)
	}
	return err != nil
}

// edited returns the base with some edits.
func (p *player) edited(edits []string) string {
	text := p.base
	for _, edit := range edits {
		before := text
		if pipeline, ok := strings.CutPrefix(edit, "+ "); ok {
			text += "\n" + pipeline
		} else if name, ok := strings.CutPrefix(edit, "- "); ok {
			isNamed := func(line string) bool { return strings.HasPrefix(line, name+":") }
			text = strings.Join(slices.DeleteFunc(strings.Split(text, "\n"), isNamed), "\n")
		} else if old, more, ok := strings.Cut(edit, " += "); ok {
			text = strings.Replace(text, old, old+", "+more, 1)
		} else if old, next, ok := strings.Cut(edit, " =>"); ok {
			text = strings.Replace(text, old, strings.TrimSpace(next), 1)
		}
		if text == before {
			p.t.Fatalf("the edit %q changes nothing in %s", edit, text)
		}
	}
	return text
}

// plans compiles some pipelines. Each is loaded as a spec of its own, so that an edit loads only the pipeline that it changes.
func (p *player) plans(pipelines string) (plans []*planner.Plan) {
	for line := range strings.Lines(pipelines) {
		line = strings.TrimSpace(line)
		if line == "" {
			continue
		}
		if _, ok := p.loaded[line]; !ok {
			p.loaded[line] = p.load(line)
		}
		compiled, err := planner.Compile(p.loaded[line], planner.Options{})
		if err != nil {
			p.t.Fatalf("%s\n%v", line, err)
		}
		plans = append(plans, compiled)
	}
	return plans
}

// loading makes the cases share one compiled schema of specs, since each concurrent load needs one of its own.
var loading sync.Mutex

// load loads a pipeline. An export can name the variable of its database by writing "in $NAME" after the pipeline.
func (p *player) load(line string) spec.Pipeline {
	pipeline, variable, _ := strings.Cut(line, " in $")
	text := "pipelines:\n  " + pipeline
	if strings.Contains(pipeline, "export:") {
		text += "\ndatabases: {db: {postgres: {env: " + cmp.Or(variable, "AGGRUN_UNSET") + "}}}"
	}
	name, _, _ := strings.Cut(pipeline, ":")
	path := filepath.Join(p.dir, name+".yaml")
	p.must(os.WriteFile(path, []byte(text), 0o644))
	loading.Lock()
	defer loading.Unlock()
	loaded, err := spec.Load([]string{path}, spec.Options{})
	if err != nil {
		p.t.Fatalf("%s\n%v", line, err)
	}
	return loaded.Pipelines[0]
}

func (p *player) config(offline bool) kafka.Config {
	var cfg kafka.Config
	if !offline {
		cfg = program.Config(p.world(), "")
		for _, change := range p.changes {
			change(&cfg)
		}
	}
	cfg.Flags = []string{"-f", "specs"}
	return cfg
}

func (p *player) review(c command, next, base string) {
	if c.alone {
		base = ""
	}
	o := c.options
	o.Based = !c.alone
	cfg := p.config(o.Offline)
	cfg.KeepOpen = o.KeepOpen
	plans := p.plans(next)
	var report *plan.Report
	var err error
	if c.survey == "" {
		report, err = plan.Preview(p.t.Context(), cfg, plans, p.plans(base), o)
	} else {
		cfg.Writers = plans
		in, unreachable := supervisor.Inspect(p.t.Context(), cfg, plans)
		p.must(unreachable)
		defer in.Close()
		report, err = plan.Online(p.t.Context(), in, database{p, c.survey}, plans, p.plans(base), o)
	}
	if p.failed(err) {
		return
	}
	if c.findings {
		report.Pipelines = nil
	}
	p.print(report, c.full)
}

func (p *player) print(report *plan.Report, full bool) {
	for _, entry := range report.Pipelines {
		p.printf("%s", strings.TrimSuffix(fmt.Sprintf("%s: %s: %s", entry.Name, entry.Action, entry.Summary), ": "))
		for _, d := range entry.Details {
			if full && d.Old+d.New != "" {
				d.Text += fmt.Sprintf(" (old %q, new %q)", d.Old, d.New)
			}
			p.printf("  %s: %s", d.Name, d.Text)
		}
		if full && entry.Sample != nil {
			p.printf("  %+v", *entry.Sample)
		}
	}
	for _, f := range report.Findings {
		place := strings.TrimPrefix(f.Path, "pipelines.")
		if f.Topic != "" {
			place += " on " + f.Topic
		}
		p.printf("%s[%s] %s: %s", f.Severity, f.Code, place, f.Text())
		if !f.Advice.IsZero() {
			p.printf("  advice: %s", f.Advice)
		}
		if full && len(f.Attrs) > 0 {
			p.printf("  attributes: %v", f.Attrs)
		}
	}
	if full {
		for _, what := range report.Unchecked {
			p.printf("unchecked: %s", what)
		}
	}
}

// database prints each question, and answers it with the survey in a file. If that has Creates, the table does not exist.
type database struct {
	p    *player
	path string
}

func (d database) Survey(_ context.Context, w postgres.Wanted) (postgres.Survey, error) {
	d.p.printf("survey of %s in %s for group %s, cluster %s, sinks %v, %d columns", w.Name, w.Export.To, w.Group, w.ClusterID, w.Sinks, len(w.Columns))
	var answer struct {
		postgres.Survey
		Creates bool
		Fails   string
	}
	text, err := os.ReadFile(d.path)
	if err := cmp.Or(err, json.Unmarshal(text, &answer)); err != nil {
		return postgres.Survey{}, err
	}
	if answer.Fails != "" {
		return postgres.Survey{}, errors.New(answer.Fails)
	}
	answer.Existing.Name = w.Name
	if answer.Creates {
		answer.Statements = answer.Existing.Statements(w.Columns)
	}
	return answer.Survey, nil
}
