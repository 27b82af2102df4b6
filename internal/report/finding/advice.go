package finding

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Advised returns the codes whose findings can have Advice. The test of advice needs a case for each.
func Advised() []Code {
	return []Code{
		InvalidSpec, RegistryMissing, TopicMissing, WrongFormat, FormatDoubtful, WrongRegistry, FieldMissing, FieldNotSeen,
		StageUnordered, StageGrace, FieldInUse,
		DefaultsIgnored, NumbersNotAggregated, WrongTimeUnit, SinkMissing, SinkRetention, SinkNameShared, WindowsWrittenTwice,
		SpansLost, SpansInTAI, PipelineRenamed, SourceMirrored, SinkCompacted, StartInFuture, SeriesMerged, HeldValuesLost,
		SettingIgnored, CounterDrops, CounterCorrected, CounterWraps, RestartsTakenBack, LifetimeCounted, CounterConditional,
		CounterForgotten, ReadingsOnBoundary, BaselinesLost, RateOfEvents, HeldPastNull, HeldTooLong, HeldInRollup, HistogramsLeftOut,
		HeldValueLapsed,
	}
}

// Advising returns f with the advice that its message names. Only the codes of Advised keep it, so that no program
// applies advice that no test has applied.
func (f Finding) Advising(a advice.Advice) Finding {
	if slices.Contains(Advised(), f.Code) {
		f.Advice = a
	}
	return f
}
