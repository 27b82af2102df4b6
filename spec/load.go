package spec

// This file loads a Spec from paths, step by step.

import (
	"cmp"
	"regexp"
	"time"

	"cuelang.org/go/cue"
	"cuelang.org/go/cue/ast"
	"cuelang.org/go/cue/cuecontext"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/words"
)

// Options configures [Load]. The zero value selects the defaults.
type Options struct {
	// Timeout limits how long the evaluation may take, because CUE has no limit of its own. Zero means
	// [DefaultTimeout], plus the same again for each MiB of the files.
	Timeout time.Duration
	// Memory limits, in bytes, how much the heap of the process may grow during the evaluation. The heap is measured
	// every few milliseconds, and allocations of other goroutines count too. Zero means [DefaultMemory].
	Memory uint64
	// Tags sets CUE tags, like the flag -t. An entry is "name=value" for fields with @tag(name), or a single word that
	// a field's short option or an @if attribute declares. A tag that no file declares is listed in Spec.UnusedTags. It
	// is an error only if it looks like a misspelling of a declared tag that is not set.
	Tags []string
	// Exclude lists globs of files and folders not to read. A glob may match any consecutive elements of a path.
	// Examples are "values.yaml", "*.test.json" and "teams/old".
	Exclude []string
	// Tests makes Load fill Spec.Tests. If it is false, the tests section is ignored, and so are mistakes in it.
	Tests bool
}

// The defaults of Options.Timeout and of Options.Memory, which is in bytes. For comparison, two thousand pipelines in
// half a MiB of text take one second of processor time and 150 MB.
const (
	DefaultTimeout = 20 * time.Second
	DefaultMemory  = 1 << 30
)

// Load reads the spec files at paths, checks them, and returns everything that they declare together. Each path is one
// of the following:
//
//   - a file that ends in .cue, .yaml, .yml or .json
//   - a folder, which stands for the files of these types in it
//   - DIR/..., which also includes the subfolders of DIR
//   - a glob of any of these, in which ** matches any number of folders
//
// In a folder, Load skips names that begin with "." or "_", and files that clearly belong to other tools, such as
// Kubernetes manifests, or that a spec names as a lookup table. Such a file is read only if a path names it. A file
// may have at most 2 MiB, and all files together 16 MiB.
//
// Load also reads the schema files and lookup tables that the specs name, so a [Spec] does not change when they do.
// Tables do not count towards these sizes, nor towards the limits in [Options].
//
// CUE files with the same folder and package are evaluated together. They may import CUE's standard packages and
// packages of their own module. Nothing is downloaded.
//
// The error is of type [Errors] and lists every mistake found. Its file names start with the given paths. CUE's
// evaluator cannot be interrupted, so an evaluation that exceeds Options.Timeout or Options.Memory continues in the
// background after Load has returned its error. The caller should then end the process.
func Load(paths []string, opts Options) (*Spec, error) {
	f := find(paths, opts.Exclude)
	s, err := f.evaluate(opts)
	if s == nil {
		return nil, err // An evaluation that has exceeded its limits is still running, and must not be repeated.
	}
	if f.addUnlikeSpecs(s) {
		s, err = f.evaluate(opts)
	}
	return withTables(s, err)
}

// LoadYAML is like [Load] with default options, but reads a single YAML document from memory. Errors give name +
// ".yaml" as the file name.
func LoadYAML(name string, text []byte) (*Spec, error) {
	sources := []source{{name: name + ".yaml", data: text}}
	return withTables(evaluateBounded(name, sources, Options{}))
}

// evaluateBounded evaluates sources within the limits of the options.
func evaluateBounded(files string, sources []source, opts Options) (*Spec, error) {
	l := limits{cmp.Or(opts.Timeout, patience(sources)), cmp.Or(opts.Memory, DefaultMemory)}
	return l.bounded(files, func() (*Spec, Errors) { return assemble(sources, opts) })
}

// withTables completes a successful evaluation with its lookup tables, which have limits of their own.
func withTables(s *Spec, err error) (*Spec, error) {
	if err != nil {
		return nil, err
	}
	if errs := readTables(s); len(errs) > 0 {
		return nil, errs.Err()
	}
	return s, nil
}

// patience returns how long the evaluation of sources may take. It allows a
// container with a tenth of a processor to read large files too.
func patience(sources []source) time.Duration {
	size := 0
	for _, s := range sources {
		size += len(s.data)
	}
	return DefaultTimeout + time.Duration(size)*(DefaultTimeout>>20)
}

// assemble parses, evaluates, checks and decodes. Each step continues with what the
// step before accepted, so one run finds every mistake. The Spec is incomplete if there are any.
func assemble(sources []source, opts Options) (*Spec, Errors) {
	r := &report{seen: map[string]bool{}}
	ctx := cuecontext.New()
	files := parse(sources, r)
	if !opts.Tests {
		dropTests(files)
	}
	declared := declarations(files, r)
	unused := checkTags(files, opts.Tags, r)
	evaluated := evaluate(ctx, files, opts.Tags, r)
	flat := flatten(evaluated, r)
	reportUnset(evaluated, declared, r)
	expand(flat)
	user := ctx.BuildFile(flat)
	at := &origins{at: declared, mappings: map[string]*advice.Entry{}}
	at.noteMappings("", &ast.StructLit{Elts: flat.Decls})
	sc := schemas.Get().(*schema)
	check(sc, user, at, r)
	s := decode(user, at, r)
	readSchemaFiles(s, r)
	if opts.Tests {
		s.Tests = testsOf(evaluated, r)
	}
	at.excerpt(s, files)
	at.reportDroppedNegations(s, r)
	requireTogether(sc, user, at, r)
	sc.release() // not deferred: a panic may have left it half evaluated
	if !r.torn && len(s.Pipelines) == 0 && len(r.errs) == 0 {
		r.add(at.at["pipelines"], "pipelines",
			"no pipelines are defined in %s; expected a mapping of names to pipelines", names(sources))
	}
	if len(r.errs) > 0 {
		return s, append(r.errs, strays(sources, r.errs)...)
	}
	s.UnusedTags = unused
	return s, nil
}

// report collects mistakes. Only the first mistake of a value is kept, because
// later ones follow from it.
type report struct {
	errs Errors
	seen map[string]bool // paths, or positions, that have a mistake
	torn bool            // an entire file was left out, so what seems to be missing may be in it
}

// add reports a mistake in the value at path, unless that value has one already.
// Mistakes without a path are distinguished by their position.
func (r *report) add(pos Position, path, format string, args ...any) {
	key := cmp.Or(path, pos.String())
	if r.seen[key] {
		return
	}
	r.seen[key] = true
	r.extra(pos, path, format, args...)
}

// extra reports a mistake that does not make the value at path unusable.
func (r *report) extra(pos Position, path, format string, args ...any) {
	e := errorf(pos, path, format, args...)
	e.Msg = redact(e.Msg)
	r.errs = append(r.errs, e)
}

var login = regexp.MustCompile(`://[^"]*@`)

// redact removes the user name and password from every URL in text.
func redact(text string) string {
	return login.ReplaceAllString(text, "://***@")
}

// names lists the files for a message. It shortens a long list.
func names(sources []source) string {
	var list []string
	for _, s := range sources {
		list = append(list, s.name)
	}
	return words.List(list, 3)
}

// lookup returns the value at a path of plain field names under v.
func lookup(v cue.Value, path ...string) cue.Value {
	steps := make([]cue.Selector, len(path))
	for i, name := range path {
		steps[i] = cue.Str(name)
	}
	return v.LookupPath(cue.MakePath(steps...))
}
