// Package checks has no code of its own. Its folder holds the packages that find out what a spec would do before it
// runs. They may read the cluster but never write to it, and they report problems as findings (see internal/finding).
// Begin with preflight.
//
//   - preflight has the checks that run at every start of a pipeline.
//   - review adds the checks of `aggrun plan`: what a change to a spec does, and what would happen to recent records.
//   - cost describes what a start does to the open windows, for both `aggrun plan` and the log of a worker.
//   - survey proposes a spec for a topic, for `aggrun init`.
//   - schemafiles reads a folder of schema files that stands in for a schema registry.
package checks
