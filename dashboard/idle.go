package dashboard

import (
	"math"
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// idleLosses returns the metrics of records that are late because their partition was idle. An alert
// can make its whole advice of them.
func idleLosses() []metric {
	ofRepair := func(value func(*status.Repair) float64) func(*status.Pipeline, time.Time, *values) {
		return one(func(p *status.Pipeline) float64 {
			if r := lostToIdle(p).Repair; r != nil {
				return value(r)
			}
			return 0
		})
	}
	return []metric{
		{"aggrun_records_late_idle_total", "records", counter, nil, nil,
			"Records that were late for some or all of their windows because those windows were written while the partition was idle. " +
				"A longer idle timeout prevents this.",
			one(mostLostToIdle)},
		{"aggrun_idle_needed_seconds", "seconds", gauge, nil, nil,
			"The idle timeout that would have kept the records in aggrun_records_late_idle_total from being late. The value is +Inf " +
				"if no timeout would have been long enough, and 0 if there are no such records.",
			ofRepair(func(r *status.Repair) float64 {
				if r.Idle == 0 {
					return math.Inf(1)
				}
				return r.Idle.Seconds()
			})},
		{"aggrun_repair_from_timestamp_seconds", "seconds", gauge, nil, nil,
			"The Unix time to pass to --from when you backfill the windows affected by the latest outage, or 0 if no outage has made " +
				"any records late. An outage is considered over once aggrun_records_late_idle_total has not increased for an hour.",
			ofRepair(func(r *status.Repair) float64 { return float64(r.From.Unix()) })},
		{"aggrun_repair_to_timestamp_seconds", "seconds", gauge, nil, nil,
			"The Unix time to pass to --to for the backfill that begins at aggrun_repair_from_timestamp_seconds, or 0 if no outage " +
				"has made any records late.",
			ofRepair(func(r *status.Repair) float64 { return float64(r.To.Add(time.Second - 1).Unix()) })},
	}
}

// mostLostToIdle returns the records of the window size that has lost the most. The order of the losses changes, so the
// count of the first one could fall.
func mostLostToIdle(p *status.Pipeline) (most float64) {
	for _, l := range p.Losses {
		if l.Repair != nil {
			most = max(most, float64(l.Records))
		}
	}
	return most
}

// lostToIdle returns the loss that a backfill repairs, or the zero Loss.
func lostToIdle(p *status.Pipeline) status.Loss {
	for _, l := range p.Losses {
		if l.Repair != nil {
			return l
		}
	}
	return status.Loss{}
}
