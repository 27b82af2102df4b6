// Package pipeline compiles the pipelines of a spec to plans, and its folders are the runtime that runs them.
//
// # What a program may rely on
//
// The two examples of this package are the whole promise to Go programs. The first loads a spec with package spec, compiles
// it with [Compile], and runs it with package kafka. The second adds a login from package connect, and the metrics and health
// checks of the packages dashboard and status. Everything else is exported because aggrun itself needs it, and may change in
// any release.
//
// # The folders
//
// Each folder depends only on those above it, and has a doc.go that says where to start reading.
//
//	core     compiles plans, keeps windows and builds commits, without any clock, goroutine, lock, I/O or log
//	status   describes running pipelines as plain data
//	format   decodes records and encodes results
//	broker   asks Kafka for metadata, offsets, records and state
//	startup  checks a plan against the cluster before it runs
//	export   copies results to PostgreSQL
//	worker   runs plans and backfills on Kafka
//	command  has a package for each command, such as plan and audit
//	kafka    has Run and its Config
//	verify   has simulators and fixtures, for tests only
package pipeline
