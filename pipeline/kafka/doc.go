// Package kafka runs compiled pipelines on a Kafka cluster. It is what "aggrun run" uses, and it gives the same
// guarantees: results, dead letters and consumed offsets are committed in one transaction, so each record counts once
// and each window is written once.
//
// Load a spec with package spec, compile its pipelines with pipeline.Compile, and pass the plans to [Run]:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
//	defer stop()
//	reports, err := kafka.Run(ctx, kafka.Config{
//		Brokers:    []string{"localhost:9092"},
//		Registries: map[string]string{"source": registryURL, "sink": registryURL},
//		Group:      "aggrun",
//	}, plans)
//
// Each pipeline has its own consumer group, named after Config.Group and the pipeline's id. Processes with the same
// Group share the work. Addresses and credentials come from [Config] alone: Run does not apply the kafka and registries
// sections of a spec. Only the connection string of an export is read from where the spec says.
//
// The types planner.Plan, engine.Client, engine.Counts and stream.Partition in the signatures below are available to
// other programs as pipeline.Plan, pipeline.Client, pipeline.Counts and pipeline.Partition.
//
// # Errors and restarts
//
// Before a pipeline reads its first record, Run checks its topics, schemas and committed offsets, and creates its sink
// topics. After a temporary error, the pipeline joins its consumer group again or repeats these checks, with a backoff.
// After an error that an operator has to fix, or a panic, only that pipeline stops, and [OnStop] decides what happens
// to the others. Use a [Monitor] to observe the pipelines, and a [Reload] to replace plans while they run.
//
// # Other entry points
//
// [Backfill] recomputes past windows. [ACLs], [PlanACLs] and [BackfillACLs] list the Kafka permissions that aggrun
// needs. [Inspect], [Preview], [Propose], [Reset], [RunTests], [Eval] and their relatives implement other commands of
// aggrun. They take or return internal types, so they are of little use to other programs.
//
// # How the package is organised
//
// This package defines the public types and lists the permissions. Everything else is forwarded: running pipelines and
// backfills to the internal package worker/supervisor, their status to worker/monitor, and each of the other commands to
// its package in command/.
package kafka
