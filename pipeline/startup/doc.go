// Package startup holds the checks that a worker makes before it runs a pipeline, which `aggrun plan` makes too. The
// packages in this folder may read the cluster but never write to it. Begin with preflight.
//
//   - preflight compares a plan with the topics, schemas and offsets in the cluster, and reports findings.
//   - openwindows describes what a start does to the open windows, for both `aggrun plan` and the log of a worker.
//   - localrun runs plans without a broker: on a sample for preflight, and on files for `aggrun test` and `aggrun eval`.
//   - schemafiles reads a folder of schema files that stands in for a schema registry.
package startup
