package detect

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file words the problems that all pipelines of a process have at once.

// ReadsThrottled describes a quota for consumers that the process has exceeded.
func ReadsThrottled() finding.Finding {
	return finding.Problem(finding.ReadsThrottled,
		"The brokers are throttling this worker because its reads exceed a quota, so results are delayed.").
		Do("%s.", cluster.QuotaRemedy).CausedBy("consumer quota")
}

// BrokersDown describes an outage. cause is a clause such as "broker 2 is down".
func BrokersDown(cause string) finding.Finding {
	return finding.Problem(finding.BrokersDown, "Results are delayed, because %s.", cause).CausedBy(cause).
		Do("Start these brokers, or repair the network. The pipeline then continues by itself.")
}

// IsSymptomOfOutage reports whether brokers that are down would explain a finding. Its error alone cannot tell, because
// a record that is cut short gives the same error as a connection that is.
func IsSymptomOfOutage(f finding.Finding) bool {
	switch f.Code {
	case finding.CommitStalled, finding.ShardStalled, finding.EndOffsetsUnknown, finding.WritesFailing:
		return true
	case finding.PipelineWaiting, finding.GroupRejoined, finding.TopicsUnusable, finding.DiscoveryFailed, finding.StageBehind,
		finding.StateBlocked, finding.SnapshotsFailing, finding.RevisionFailed, finding.ExportBlocked:
		// These have other causes too, such as a missing permission, so the error among their attributes decides.
		return slices.ContainsFunc(f.Attrs, func(attr any) bool {
			err, isError := attr.(error)
			return isError && retry.IsOutage(err)
		})
	}
	return false
}

// RejectedReload returns a finding for each error in err, with which a reload was rejected at some time.
func RejectedReload(err error, at time.Time) (found []finding.Finding) {
	for _, cause := range finding.Causes(err) {
		f := finding.New(finding.ReloadRejected,
			"The reload at %s was rejected, so this pipeline still runs with the spec and the tables from before it: %s",
			toTheSecond(at.UnixNano()), words.Stop(cause.Error()))
		found = append(found, f.Do("Fix the error, or undo the change, and reload again."))
	}
	return found
}
