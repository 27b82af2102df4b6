package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// This file is the rest of the table: what pipelines wrote, and the state of their
// sessions and registries.

// commits returns the metrics of what was written.
func commits() []metric {
	return []metric{
		{"aggrun_results_total", "records", counter, nil, nil, "Results written to sinks and committed.",
			one(func(p *status.Pipeline) float64 { return float64(p.Results) })},
		{"aggrun_results_with_warnings_total", "records", counter, nil, []string{"code"},
			"The results in aggrun_results_total that carry a warning, by its code. A result with several warnings counts once " +
				"for each. Like that metric, it includes rollups, but not the partial and revised results in updates topics.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				// A series that begins at 0 lets a query see even the first such result as an increase.
				for code, results := range p.WarnedResults.WithAllCodes() {
					out.add(float64(results), code)
				}
			}},
		{"aggrun_results_left_out_total", "records", counter, nil, nil,
			"Results that were not written because of `having` or `top`. Their records still count as aggregated.",
			one(func(p *status.Pipeline) float64 { return float64(p.LeftOut) })},
		{"aggrun_windows_total", "windows", counter, nil, nil, "Windows whose results were written and committed. A window produces one result for each group.",
			one(func(p *status.Pipeline) float64 { return float64(p.Windows) })},
		{"aggrun_result_delay_seconds", "seconds", gauge, nil, nil,
			"The delay between the end of a window and the moment its results were committed, measured for the newest window in the " +
				"last commit. The delay includes the grace period and is not measured for rollups. No value is reported while `having` or " +
				"`top` is filtering out every result.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				if p.Windows > 0 && p.Delay != 0 {
					out.add(p.Delay.Seconds())
				}
			}},
		{"aggrun_dead_letters_total", "records", counter, nil, nil,
			"Records written to the dead-letter topic and committed. These are bad records and, with `late: dead_letter`, late " +
				"records.",
			one(func(p *status.Pipeline) float64 { return float64(p.Letters) })},
		{"aggrun_commits_total", "transactions", counter, nil, nil, "Transactions that were committed.",
			one(func(p *status.Pipeline) float64 { return float64(p.Commits.Count) })},
		{"aggrun_commits_aborted_total", "transactions", counter, nil, nil, "Transactions that were aborted, usually because the partition assignment changed. The work is redone, so nothing is lost.",
			one(func(p *status.Pipeline) float64 { return float64(p.Aborted) })},
		{"aggrun_commits_in_doubt_total", "transactions", counter, nil, nil, "Transactions whose outcome the client never learned. The worker resumed from the offsets stored on the brokers.",
			one(func(p *status.Pipeline) float64 { return float64(p.InDoubt) })},
		{"aggrun_commit_duration_seconds", "seconds", histogram, nil, nil, "How long committed transactions took, from encoding the results to receiving the broker's confirmation.", nil},
	}
}

// sessions returns the metrics of a pipeline's state, sessions, group and registries.
func sessions() []metric {
	return []metric{
		{"aggrun_pipeline_state", "0 or 1", gauge, nil, []string{"state"},
			"1 for the pipeline's current state, and 0 for every other state. The states are preparing (checking topics, schemas and " +
				"offsets), joining (waiting to join the consumer group), reading, standing_by (all the partitions are assigned to other " +
				"workers), superseded (all the partitions are assigned to workers running a newer version of the pipeline), finished (an " +
				"--until-end run is complete), ended (shut down by a signal) and stopped (halted by an error).",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for state := range status.States {
					out.add(zeroOrOne(p.State == state), state.String())
				}
			}},
		{"aggrun_sessions_ended_total", "sessions", counter, nil, []string{"cause"},
			"Consumer group sessions that ended unexpectedly. The cause label is one of fenced (another process took over the " +
				"transactional id), forgotten (the group removed the member), torn (a shard's partitions remained split between workers), " +
				"in_doubt (the outcome of a transaction could not be determined), stopped (an error stopped the pipeline), brokers (the " +
				"brokers did not respond or returned an error), or other.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for cause := range status.Causes {
					out.add(float64(p.Ended[cause]), cause.String())
				}
			}},
		{"aggrun_rebalances_total", "assignments", counter, nil, nil,
			"Partition assignments that this worker has received from the consumer group leader.",
			one(func(p *status.Pipeline) float64 { return float64(p.Synced) })},
		{"aggrun_replay_seconds_total", "seconds", counter, nil, nil,
			"Time spent rereading records to rebuild open windows, accurate to one second.",
			one(func(p *status.Pipeline) float64 { return p.Replayed.Seconds() })},
		{"aggrun_unusable_topics", "topics", gauge, nil, nil, "Topics that match the source but are not being read because they are unusable. The log and /readyz give the reason.",
			one(func(p *status.Pipeline) float64 { return float64(p.Unusable.Topics) })},
		{"aggrun_registry_errors_total", "requests", counter, nil, []string{"registry"}, "Requests that a schema registry did not answer. The pipeline waits until the registry responds. Pipelines that share a registry report the same value.",
			registries(func(r *status.Registry) float64 { return float64(r.Errors) })},
		{"aggrun_registry_awaited", "0 or 1", gauge, nil, []string{"registry"}, "1 while the pipeline is waiting for an unresponsive schema registry.",
			registries(func(r *status.Registry) float64 { return zeroOrOne(!r.Silent.IsZero()) })},
		{"aggrun_unknown_schemas_total", "responses", counter, nil, nil,
			"The number of times the source registry failed to recognise a record's schema id. The worker retries the lookup after 10 " +
				"seconds. Until then, records with that id are treated as bad records.",
			one(func(p *status.Pipeline) float64 { return float64(p.Unknown) })},
	}
}
