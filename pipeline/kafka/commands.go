package kafka

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/commandapi/auditapi"
	"github.com/aggrun/aggrun/internal/commandapi/evalapi"
	"github.com/aggrun/aggrun/internal/commandapi/planapi"
	"github.com/aggrun/aggrun/internal/commandapi/testapi"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/guard"
	"github.com/aggrun/aggrun/pipeline/command/audit"
	"github.com/aggrun/aggrun/pipeline/command/eval"
	"github.com/aggrun/aggrun/pipeline/command/initspec"
	"github.com/aggrun/aggrun/pipeline/command/plan"
	"github.com/aggrun/aggrun/pipeline/command/reset"
	"github.com/aggrun/aggrun/pipeline/command/spectest"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// This file has the functions that are exported only because cmd/aggrun cannot import pipeline/internal. Each becomes
// part of the public API, so a new command adds at most one, and keeps its options in internal/commandapi.

// VetTests checks that the tests of a spec are well formed, without running them or reading the files that they name.
// tests is Spec.Tests, which spec.Load fills if Options.Tests is set. VetTests returns all mistakes found.
func VetTests(plans []*planner.Plan, tests []spec.Data) spec.Errors {
	return spectest.Vet(plans, tests)
}

// VetStageFields returns a warning for each place where a plan names a field that the plans whose results it reads do
// not write. Findings are an internal type, so it is meant for aggrun's own commands.
func VetStageFields(plans []*planner.Plan) []finding.Finding {
	return vet(plans, preflight.FieldWarnings)
}

// VetStageWindows returns a warning for each plan that adds up the results of another in windows that they do not fit.
// It is meant for aggrun's own commands.
func VetStageWindows(plans []*planner.Plan) []finding.Finding {
	return vet(plans, preflight.WindowWarnings)
}

// VetSlices returns the warnings about plans that select their groups with hash. It is meant for aggrun's own commands.
func VetSlices(plans []*planner.Plan) []finding.Finding {
	return vet(plans, preflight.SliceWarnings)
}

// VetTables returns the warnings about lookup tables that may have been misread. It is meant for aggrun's own commands.
func VetTables(plans []*planner.Plan) []finding.Finding {
	return vet(plans, func(p *planner.Plan, _ []*planner.Plan) []finding.Finding { return preflight.TableWarnings(p) })
}

// VetExpressions returns the findings about conditions in source.expect that where defeats, negations that YAML drops,
// patterns of extract, and conditions in count. It is meant for aggrun's own commands.
func VetExpressions(plans []*planner.Plan) []finding.Finding {
	return vet(plans, func(p *planner.Plan, _ []*planner.Plan) []finding.Finding { return preflight.ExpressionFindings(p) })
}

// Vet returns all warnings and notes that follow from the specs alone, including those of VetExpressions, VetStageFields,
// VetStageWindows, VetSlices and VetTables. It is meant for aggrun's own commands.
func Vet(plans []*planner.Plan) []finding.Finding {
	return vet(plans, preflight.SpecFindings, preflight.StageFindings, preflight.FieldWarnings)
}

func vet(plans []*planner.Plan, checks ...func(*planner.Plan, []*planner.Plan) []finding.Finding) (found []finding.Finding) {
	for _, p := range plans {
		for _, check := range checks {
			found = append(found, check(p, plans)...)
		}
	}
	return finding.Sort(found)
}

// RunTests runs the tests of a spec in order and without a broker, as "aggrun test" does, and calls report with the
// outcome of each. It returns spec.Errors if a test is malformed, and an error if there is no test to run. Its options
// are an internal type, so it is meant for aggrun's own commands.
func RunTests(ctx context.Context, plans []*planner.Plan, tests []spec.Data, o testapi.TestOptions, report func(testapi.TestResult)) error {
	return spectest.Run(ctx, plans, tests, o, report)
}

// Eval runs the plans on records from files, without a broker, as "aggrun eval" does. Its options are an internal type,
// so it is meant for aggrun's own commands.
func Eval(ctx context.Context, plans []*planner.Plan, o evalapi.EvalOptions) error {
	return eval.Run(ctx, plans, o)
}

// VetSchemaFiles checks that the decoders can use the Avro and Protobuf schema files that the plans' sources and
// window.from name. It returns all mistakes found, each at the position where the spec names the file.
func VetSchemaFiles(plans []*planner.Plan) (errs spec.Errors) {
	for _, p := range plans {
		for _, s := range p.Spec.AllSources() {
			if _, err := formats.Load(s); err != nil {
				errs = append(errs, p.Spec.Errorf(s.Path+".format.schema", "%s: %v", s.Schema.Path, err))
			}
		}
	}
	return errs
}

// previewLimit is how long a preview may go without progress, in case a broker or registry answers at first and then hangs.
const previewLimit = 5 * time.Minute

// Preview returns the report that "aggrun plan" prints: what would happen if plans were deployed in place of base,
// which may be nil. It writes nothing to the cluster or to the databases of exports, and gives up after five
// minutes without progress. If o.Offline is set, it does not connect to anything and uses only cfg.Flags.
//
// The options and the report are internal types, so Preview is meant for aggrun's own commands.
func Preview(ctx context.Context, cfg Config, plans, base []*planner.Plan, o planapi.Options) (*planapi.Report, error) {
	o.Flags = cfg.Flags
	if o.Offline {
		return plan.Offline(ctx, plans, base, o)
	}
	selected := slices.DeleteFunc(slices.Clone(plans), func(p *planner.Plan) bool {
		return len(o.Only) > 0 && !slices.Contains(o.Only, p.Spec.Name)
	})
	in, err := supervisor.Inspect(ctx, cfg.supervised(), selected)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	var databases postgres.Pools
	defer databases.Close()
	return inquiry.Limit(ctx, previewLimit, func(ctx context.Context) (*planapi.Report, error) {
		return plan.Online(ctx, planInspector{in}, awaitedDatabases{&databases}, plans, base, o)
	})
}

// awaitedDatabases tells the limit of a preview when it is waiting for a database.
type awaitedDatabases struct{ plan.Databases }

func (d awaitedDatabases) Survey(ctx context.Context, wanted postgres.Wanted) (postgres.Survey, error) {
	inquiry.Awaits(ctx, "the database of an export")
	defer inquiry.Progress(ctx)
	return d.Databases.Survey(ctx, wanted)
}

// PreviewTables returns the SQL that "aggrun schema tables" prints. It never connects to a database, and if o.Offline is
// set, it does not use cfg either. The options are an internal type, so it is meant for aggrun's own commands.
func PreviewTables(ctx context.Context, cfg Config, plans []*planner.Plan, o planapi.MigrationOptions) (string, error) {
	if o.Offline {
		return plan.Migration(ctx, nil, plans, o)
	}
	in, err := supervisor.Inspect(ctx, cfg.supervised(), plans)
	if err != nil {
		return "", err
	}
	defer in.Close()
	return inquiry.Limit(ctx, previewLimit, func(ctx context.Context) (string, error) {
		return plan.Migration(ctx, planInspector{in}, plans, o)
	})
}

// PreviewSchemas fetches the schemas of the plans' source topics, and returns them as the files with which an offline
// [Preview] can check field names and types. It is meant for aggrun's own commands.
func PreviewSchemas(ctx context.Context, cfg Config, plans []*planner.Plan) ([]planapi.SchemaFile, error) {
	in, err := supervisor.Inspect(ctx, cfg.supervised(), plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	return inquiry.Limit(ctx, previewLimit, func(ctx context.Context) ([]planapi.SchemaFile, error) {
		return plan.SchemaFiles(ctx, planInspector{in}, plans)
	})
}

// Audit computes the results of the plans again, and compares them with those in Kafka and in exported tables, as "aggrun
// audit" does. It writes nothing. The options and the summary are internal types, so it is meant for aggrun's own commands.
func Audit(ctx context.Context, cfg Config, plans []*planner.Plan, o auditapi.Options) (_ *auditapi.Summary, err error) {
	if plans, err = audit.WithEarlierStages(plans, cfg.Writers, o.Only); err != nil {
		return nil, err
	}
	in, err := supervisor.Inspect(ctx, cfg.supervised(), plans)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	defer guard.Recover(in.Config.Log, &err) // A panic would exit with 2, which means that the audit has finished.
	if plans, err = in.Config.SelectTopics(ctx, o.Topics, plans); err != nil {
		return nil, in.Config.Explain(err)
	}
	request := audit.Request{
		Options:      o,
		Reads:        in.Config.Selects,
		Loaded:       in.LoadedSizes(),
		Cluster:      in.Cluster(),
		Log:          in.Config.Log,
		Prepare:      in.DrySource,
		Commands:     in.Config.Commands,
		CompleteFrom: cfg.CompleteFrom,
		Patience:     in.Config.Timing.Transaction / 3,
	}
	for _, p := range plans {
		request.Pipelines = append(request.Pipelines, p.Spec.Name)
	}
	summary, err := audit.Run(inquiry.Join(ctx), request)
	return summary, in.Config.Explain(err)
}

// planInspector implements plan.Inspector.
type planInspector struct{ *supervisor.Inspector }

func (r planInspector) Check(ctx context.Context, plans, writers []*planner.Plan, sample int) ([]preflight.Report, error) {
	of := *r.Inspector
	of.Config.Writers = writers
	return of.Check(ctx, plans, sample)
}

func (r planInspector) Group(p *planner.Plan) string { return r.Config.GroupOf(p) }

// Propose samples the records of a topic and returns a commented YAML spec for it, as "aggrun init" does. It also
// returns the warnings and errors that "aggrun plan" would report for that spec. It writes nothing to the cluster, and
// gives up after five minutes.
func Propose(ctx context.Context, cfg Config, topic string) (string, []finding.Finding, error) {
	return ProposeExport(ctx, cfg, topic, "")
}

// ProposeExport is like [Propose], but the spec also exports its results to a table in PostgreSQL, unless table is
// empty. It does not connect to the database. It is meant for aggrun's own commands.
func ProposeExport(ctx context.Context, cfg Config, topic, table string) (string, []finding.Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, previewLimit)
	defer cancel()
	in, err := supervisor.Inspect(ctx, cfg.supervised(), nil)
	if err != nil {
		return "", nil, err
	}
	defer in.Close()
	sample, err := initspec.Read(ctx, in.Cluster(), reachedRegistries(ctx, in), topic)
	if err != nil {
		return "", nil, err
	}
	sample.Export = table
	return initspec.Propose(sample, func(text string) ([]finding.Finding, error) { return problemsOf(ctx, cfg, text) })
}

// reachedRegistries returns a lookup function that connects to a registry when it is first needed, and fails if the
// registry does not answer soon.
func reachedRegistries(ctx context.Context, in *supervisor.Inspector) initspec.Registries {
	reached := map[string]*registry.Client{}
	return func(name string) (r *registry.Client, err error) {
		if reached[name] == nil && in.Config.Registries[name] != "" {
			if reached[name], err = in.Config.Registry(true, name); err == nil {
				err = in.Reach(ctx, nil)
			}
		}
		return reached[name], err
	}
}

// problemsOf returns the warnings and errors that "aggrun plan" reports for text, a YAML spec with one pipeline.
func problemsOf(ctx context.Context, cfg Config, text string) (found []finding.Finding, err error) {
	loaded, err := spec.LoadYAML("proposed", []byte(text))
	var proposed *planner.Plan
	if err == nil {
		proposed, err = planner.Compile(loaded.Pipelines[0], planner.Options{})
	}
	if invalid, ok := errors.AsType[spec.Errors](err); ok {
		for _, e := range invalid {
			found = append(found, finding.FromError(finding.InvalidSpec, e))
		}
		return found, nil
	}
	if err != nil {
		return nil, err
	}
	report, err := Preview(ctx, cfg, []*planner.Plan{proposed}, nil, planapi.Options{Registries: cfg.Registries})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(report.Findings, func(f finding.Finding) bool { return f.Severity == finding.Note }), nil
}

type (
	// ResetList lists the Items that a reset would delete or keep. Its method Doomed returns those that would be
	// deleted, Warnings, Notes and Cleanups say what a user should know before confirming, and Delete deletes them. It
	// is meant for aggrun's own commands, and may change.
	ResetList = reset.List
	// ResetItem is a consumer group, a set of committed offsets, a topic or a schema subject in a [ResetList], with its
	// Kind and Name. Kept says why the item is not deleted, and is empty if it is.
	ResetItem = reset.Item
)

// Reset finds the consumer groups, topics and schema subjects that belong to the plans, as "aggrun reset" does. It
// calls use with the list, and returns the error of that call. Nothing is deleted unless use calls the list's Delete
// method, which works only until use returns.
//
// The relevant fields of cfg are the connections, Group, Writers and Log.
func Reset(ctx context.Context, cfg Config, plans []*planner.Plan, use func(*ResetList) error) error {
	if cfg.Writers == nil {
		cfg.Writers = plans
	}
	in, err := supervisor.Inspect(ctx, cfg.supervised(), nil) // a reset works without the registries of sources
	if err != nil {
		return err
	}
	defer in.Close()
	r := reset.Request{Plans: plans, All: in.Config.Writers, Prefix: cfg.Group, Cluster: in.Cluster(), Admin: in.Admin(), Log: in.Config.Log}
	r.Schemas = in.Schemas
	for _, p := range plans {
		if r.Registry == nil {
			if r.Registry, err = in.Config.Registry(p.Spec.Sink.NeedsRegistry(), spec.SinkRegistry); err != nil {
				return supervisor.Named(p, err)
			}
		}
	}
	list, err := reset.Find(ctx, r)
	if err != nil {
		return in.Config.Explain(err)
	}
	return use(list)
}
