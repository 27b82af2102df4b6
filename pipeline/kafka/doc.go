// Package kafka runs compiled pipelines on a Kafka cluster. It runs them as "aggrun run" does, with the same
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
// # Errors and restarts
//
// Before a pipeline reads its first record, Run checks its topics, schemas and committed offsets, and creates its sink
// topics. After a temporary error, the pipeline joins its consumer group again or repeats these checks, with a backoff.
// After an error that an operator has to fix, or a panic, only that pipeline stops, and Config.OnStop decides what
// happens to the others.
package kafka
