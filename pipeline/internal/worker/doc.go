// Package worker holds the packages that run a plan on Kafka, by carrying out what the core decides. Package
// pipeline/kafka starts them, and restarts them after errors. Begin with member.
//
//   - member is one membership of a pipeline's consumer group. It reads records ahead of the engine, and commits
//     results and offsets in transactions.
//   - backfill recomputes past windows beside the live pipeline, for `aggrun backfill` and for revision runs.
package worker
