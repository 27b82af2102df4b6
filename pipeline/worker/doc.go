// Package worker holds the packages that run a plan on Kafka, by carrying out what the core decides. Begin
// with supervisor for how a pipeline starts and restarts, and with member for
// how records are read and results are committed.
//
//   - supervisor prepares pipelines, runs their memberships and backfills, restarts them after errors, and applies reloads.
//   - member is one membership of a pipeline's consumer group. It reads records ahead of the engine, and commits
//     results and offsets in transactions.
//   - backfill recomputes past windows beside the live pipeline, for `aggrun backfill` and for revision runs.
//   - detect finds the problems of a running pipeline, such as late records or a partition that has fallen silent.
//   - monitor keeps the status of each pipeline, for the metrics, the health checks and the page.
package worker
