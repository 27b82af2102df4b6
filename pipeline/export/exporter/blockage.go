package exporter

import (
	"errors"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/export/postgres"
)

// This file words the problem of a feed that cannot write.

// blockage returns the problem of a feed that fails with err.
func (j *job) blockage(err error) finding.Finding {
	otherwise := "Results still arrive in Kafka, and the export continues by itself once the cause is gone."
	_, isOfSecret := errors.AsType[unusableSecret](err)
	switch {
	case j.untilEnd:
		otherwise = "The next run continues the export."
	case isOfSecret && j.Plan.Spec.Export.Database.Postgres.Env != "":
		otherwise = "Set the variable, and restart the worker. Results still arrive in Kafka, and are exported then."
	}
	failure, isOfDatabase := errors.AsType[*postgres.Error](err)
	if !isOfDatabase && retry.IsOutage(err) {
		return finding.Problem(finding.ExportBlocked, "The export of %s is waiting for Kafka: %s", j.target.Sink, words.Stop(err.Error())).
			On(j.target.Sink).With("error", err).CausedBy("Kafka").Do("Check the brokers.")
	}
	if !isOfDatabase {
		failure = &postgres.Error{Message: err.Error()}
	}
	f := finding.Problem(finding.ExportBlocked, "The results in %s cannot be written to %s: %s",
		j.target.Sink, j.subject(), words.Stop(failure.Message)).On(j.target.Sink)
	// Two specs can give the same name to different databases, so the place of the connection string counts too.
	export := j.Plan.Spec.Export
	affected := j.target.Name.String()
	if failure.AffectsAllTables() {
		affected = ""
	}
	f = f.CausedBy(export.To, export.Database.Postgres.String(), affected, failure.Message, failure.Action, failure.SQL)
	if failure.SQL != "" {
		return f.Do("%s", failure.Action).Run(failure.SQL)
	}
	return f.Do("%s", strings.TrimSpace(failure.Action+" "+otherwise))
}
