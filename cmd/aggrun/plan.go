package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/connection"
	"github.com/aggrun/aggrun/cmd/aggrun/internal/planprint"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

func planCommand(s streams) *cobra.Command {
	o := &planOptions{}
	c := &cobra.Command{
		Use:   "plan",
		Short: "Preview a deploy of spec files, without writing anything",
		Long: `Plan shows what a deploy of the specs would do, for example to review a pull request.
It reports errors that would prevent startup, changes that affect consumers of the
sinks, settings that would be ignored, and how the specs handle recent records.

It is read-only, and does not join a consumer group. The acls command with --for plan
prints the permissions that it needs. It exits with status 1 if it finds an error,
or with --strict, a warning.

For a pipeline with an export, it also queries the database, and shows the
statements that the deploy would run there and the privileges that are missing.

With --only, it assumes that the other pipelines stay as they are, but still reports
a change that would break one of them. When many topics share a finding, only the JSON
output lists them all. Only the text format quotes values from records, so the others
can be posted to a pull request.`,
		Example: `  # Compare with what is deployed.
  aggrun plan -f examples/seed --brokers localhost:9092 \
      --source-registry http://localhost:8081 --sink-registry http://localhost:28081

  # In CI that cannot reach Kafka, with the target branch checked out in base.
  aggrun plan -f pipelines --base base/pipelines --offline --strict \
      --schemas schemas --base-schemas base/schemas

  # Accept an intended change, and make a comment for the pull request.
  aggrun plan -f pipelines --base base/pipelines --strict \
      --allow window-changed:dome --format markdown > comment.md`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	o.bind(c.Flags())
	s.completeFlag(c, "allow", completeCodes)
	s.completeFlag(c, "only", o.completePipelines)
	return c
}

// planOptions are the flags of plan.
type planOptions struct {
	inspection
	base, allow     []string
	only            []string
	schemas         string
	baseSchemas     string
	offline, strict bool
	keepOpen        bool
	completeFrom    completeFromFlag
	format          choice
}

func (o *planOptions) bind(fs *pflag.FlagSet) {
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "only", nil, "preview only the pipelines `NAME,...`")
	fs.StringArrayVar(&o.base, "base", nil, "`PATH` of the specs before the change, as for -f; repeatable")
	fs.BoolVar(&o.offline, "offline", false, "do not connect; check only against --base and --schemas")
	fs.StringVar(&o.schemas, "schemas", "", "with --offline, read topic schemas from `DIR`, as written by "+
		"aggrun schema topics")
	_ = cobra.MarkFlagDirname(fs, "schemas") // the flag exists
	fs.StringVar(&o.baseSchemas, "base-schemas", "", "read the schemas of --base from `DIR`, and not from that of --schemas")
	_ = cobra.MarkFlagDirname(fs, "base-schemas")
	fs.BoolVar(&o.strict, "strict", false, "exit with status 1 on warnings as well as errors")
	fs.StringSliceVar(&o.allow, "allow", nil, "accept the findings that match `CODE[:PIPELINE]`; repeatable")
	fs.BoolVar(&o.keepOpen, keepOpenFlag, false, "show what the run command would do with this flag")
	o.completeFrom.bind(fs, "show what the run command would do with this flag")
	for _, f := range planprint.Formats {
		o.format.allowed = append(o.format.allowed, f.Name)
	}
	o.format.word = o.format.allowed[0]
	fs.Var(&o.format, formatFlag, "output format: for a terminal, a pull request comment, other programs, or GitHub Actions")
	o.bindCluster(fs)
}

func completeCodes(*cobra.Command, []string, string) (codes []cobra.Completion, _ cobra.ShellCompDirective) {
	for _, k := range finding.Kinds() {
		codes = append(codes, string(k.Code))
	}
	return codes, cobra.ShellCompDirectiveNoFileComp
}

func (o *planOptions) run(ctx context.Context, s streams) error {
	plan := &planprint.Plan{Strict: o.strict}
	for _, text := range o.allow {
		a, err := planprint.ParseAllowance(text)
		if err != nil {
			return fmt.Errorf("--allow: %w", err)
		}
		plan.Allow = append(plan.Allow, a)
	}
	if o.baseSchemas != "" && (o.schemas == "" || len(o.base) == 0) {
		return errors.New("--base-schemas needs both --base and --schemas, with which it is compared")
	}
	if o.schemas != "" && !o.offline {
		fmt.Fprintln(s.err, "aggrun: --schemas is ignored without --offline, because schemas are read from the registries")
	}
	report, err := o.report(ctx, s)
	if err != nil {
		return err
	}
	plan.Report = *report
	if err := planprint.Formats[slices.Index(o.format.allowed, o.format.word)].Print(s.out, plan); err != nil || plan.Passes() {
		return err
	}
	warnOfAllowances(s.err, plan)
	return errPrinted
}

// report reviews the specs. Errors in them are findings, so that each format has them.
func (o *planOptions) report(ctx context.Context, s streams) (*plan.Report, error) {
	loaded, plans, err := o.load()
	if invalid, ok := errors.AsType[spec.Errors](err); ok {
		return &plan.Report{Findings: findingsOf(finding.InvalidSpec, invalid), Unchecked: []string{"everything else, since the specs are invalid"}}, nil
	}
	if err != nil {
		return nil, err
	}
	selected, err := only(plans, o.only)
	if err != nil {
		return nil, err
	}
	cfg := supervisor.Config{Registries: map[string]string{}, Flags: repeatFlags(o.flags)}
	for name, r := range loaded.Registries {
		cfg.Registries[name] = r.URL
	}
	if !o.offline {
		if cfg, err = o.config(loaded, s); errors.Is(err, connection.ErrNoBrokers) {
			err = fmt.Errorf("%w. To check the specs without a cluster, use --offline", err)
		}
		if err != nil {
			return nil, err
		}
	}
	cfg.KeepOpen = o.keepOpen
	if cfg.CompleteFrom, err = o.completeFrom.over(selected); err != nil {
		return nil, err
	}
	base := o.loadBase()
	report, err := plan.Preview(ctx, cfg, plans, base.plans, plan.Options{
		Offline: o.offline, Schemas: o.schemas, KeepOpen: o.keepOpen, Only: o.only,
		Based: base.spec != nil, Invalid: base.invalid, Group: o.group.over(cmp.Or(base.spec, loaded)), Registries: cfg.Registries,
		BaseSchemas: o.baseSchemas, Brief: o.format.word != "json",
	})
	if err != nil {
		return nil, err
	}
	report.Findings = slices.Concat(report.Findings, base.findings, base.sharedTables(selected), o.compareConnections(base.spec, loaded))
	if o.offline { // online, startup finds these
		report.Findings = append(report.Findings, findingsOf(finding.SinkConflict, patternSinks(plans))...)
	}
	if len(selected) < len(plans) {
		report.Unchecked = append(report.Unchecked, "the pipelines that --only leaves out")
	}
	report.Findings = finding.Sort(report.Findings)
	return report, nil
}

// findingsOf turns errors in specs into findings. Their messages keep the path, and the line with its caret.
func findingsOf(code finding.Code, errs spec.Errors) (all []finding.Finding) {
	for _, e := range errs {
		f := finding.FromError(code, e)
		if rest, ok := strings.CutPrefix(e.Path, "pipelines."); ok {
			f.Pipeline, _, _ = strings.Cut(rest, ".")
		}
		e.Pos.File = ""
		f.Message = e.Error()
		all = append(all, f)
	}
	return all
}

// annotate prints errors in specs for a workflow of GitHub. It returns other errors as they are.
func annotate(w io.Writer, err error) error {
	invalid, ok := errors.AsType[spec.Errors](err)
	if !ok {
		return err
	}
	for _, f := range findingsOf(finding.InvalidSpec, invalid) {
		fmt.Fprint(w, planprint.Annotation(f))
	}
	return errPrinted
}

// warnOfAllowances points out --allow for a pipeline that there is not, since that may be why a plan
// fails. It is no error: the pipeline may have been removed since.
func warnOfAllowances(w io.Writer, plan *planprint.Plan) {
	var known []string
	for _, p := range plan.Pipelines {
		known = append(known, p.Name)
	}
	for _, a := range plan.Allow {
		if len(known) > 0 && !slices.Contains(known, cmp.Or(a.Pipeline, known[0])) {
			fmt.Fprintf(w, "aggrun: --allow %s:%s: there is no pipeline %[2]s%s\n", a.Code, a.Pipeline, planner.DidYouMean(a.Pipeline, known))
		}
	}
}
