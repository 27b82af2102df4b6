package finding

// The codes of what the samples of counters and gauges show.
const (
	CounterDrops        Code = "counter-drops"
	CounterJump         Code = "counter-jump"
	CounterCorrected    Code = "counter-corrected"
	CounterSetBack      Code = "counter-set-back"
	CounterOutOfOrder   Code = "counter-out-of-order"
	LifetimeCounted     Code = "lifetime-counted"
	RiseRefused         Code = "rise-refused"
	CounterForgotten    Code = "counter-forgotten"
	CounterWraps        Code = "counter-wraps"
	CounterLapsMissed   Code = "counter-laps-missed"
	RestartInSteps      Code = "restart-in-steps"
	PointsDropped       Code = "points-dropped"
	PointsRetried       Code = "points-retried"
	RestartsTakenBack   Code = "restarts-taken-back"
	StartTimeIgnored    Code = "start-time-ignored"
	MaxRateTooLow       Code = "max-rate-too-low"
	CounterConditional  Code = "counter-conditional"
	CounterPauses       Code = "counter-pauses"
	CounterInPartitions Code = "counter-in-partitions"
	ReadingsOnBoundary  Code = "readings-on-boundary"
	BaselinesLost       Code = "baselines-lost"
	RateOfEvents        Code = "rate-of-events"
	HeldPastNull        Code = "held-past-null"
	HeldTooLong         Code = "held-too-long"
	HeldInRollup        Code = "held-in-rollup"
	HeldValueLapsed     Code = "held-value-lapsed"
)

const (
	askMaxRate = "Find out the device's maximum increase per second, and pass it to `increase` and `rate` as `max_rate`."
	useAnyDrop = "If the counter only decreases when it restarts, write `increase(x, \"any_drop\")`."
)

var series = []Kind{
	{CounterDrops, Warning, "A counter decreases unusually often", "A counter often decreases in a way that does not look like a restart. Several counters have probably been combined into one series.", "Find the field that distinguishes the counters, add it to `series`, and restart the worker.\n" +
		"For a process that keeps restarting, write `increase(x, \"any_drop\")`.\n" +
		"For a gauge that does not wrap around, use `delta`. On a counter that wraps, `delta` would subtract a whole lap at each wrap."},
	{CounterJump, Warning, "A counter has jumped implausibly", "A counter has jumped by far more than it usually grows, and the jump was counted. The cause may be a glitch or a replaced meter.", askMaxRate},
	{CounterCorrected, Warning, "A drop was counted as a correction", "A counter has dropped by between 10% and 50%, or by less to a value that it can reach from 0 in one step, and the drop was subtracted from the increase. This gives the wrong result if the counter has restarted or the meter was replaced. A result carries this code as a warning by a rule of its own: whenever one of its counters has a negative increase that is more than a flicker. With `top`, the whole ranking carries it.", useAnyDrop + " If the meter was replaced, set `max_rate`."},
	{CounterSetBack, Warning, "A counter was set back", "A window has taken back growth that was already written, for example after a spike, so its increase is too low or even negative. The sum over all windows is right, unless the meter was set back or replaced.", askMaxRate},
	{CounterOutOfOrder, Warning, "A counter's restart or glitch arrived out of order", "A restart, a glitch or a step that exceeds `max_rate` has arrived so far out of order that the samples around it may have been discarded. The increase for that window may be wrong.", "Make the producer send each series in time order, or exclude invalid readings with `where`."},
	{LifetimeCounted, Warning, "A counter's lifetime total was counted in one window", "An OTLP point was counted in full because its start time is recent, but subsequent points grow far too slowly for that to be plausible. The start time probably belongs to a collector.", "Write `format: {type: otlp, start_times: false}`."},
	{CounterWraps, Warning, "A counter wraps around", "A counter seems to wrap around at a value that the spec does not state, so its wraps are miscounted.", "State the modulus, as in `increase(wrapping(x, 65536))`, or correct it. The message has the expression to write."},
	{CounterLapsMissed, Warning, "A counter may have wrapped unnoticed", "A counter with `wrapping` has moved by half its modulus or more between two samples. Wraps cannot be counted between such samples, so the increase can be too low.", "Read the counter more often, or use a wider one."},
	{RestartInSteps, Warning, "A counter dropped again right after a restart", "A drop was counted as a restart, and the next sample was lower still. The value in between was counted as growth, which is wrong if it is an average across the restart of a daily total.", "Make the producer send the last reading of each interval rather than the mean, or use a total that is never reset."},
	{PointsDropped, Warning, "Delta points without a start time were dropped as retries", "An OTLP delta point had the same time and value as the one before, and was not counted. Without a start time, aggrun cannot tell a retry from a separate measurement.", "Make the producer set start times, or use `sum`, which counts every point."},
	{RestartsTakenBack, Warning, "Counter restarts are mistaken for glitches", "A counter returns to about the same value after each drop, so its restarts are mistaken for glitches and no increase is counted. The same happens if an OTLP job reports the same total several times in each run, because its new start times are ignored.", useAnyDrop},
	{StartTimeIgnored, Note, "A restart of a small counter may have been missed", "A small OTLP counter reported a new start time even though its value did not drop. aggrun treats this as a collector restart, but the counter itself may have restarted.", "If no collector reports lifetime totals in this source, have aggrun honour every new start time, as described in the message."},
	{MaxRateTooLow, Warning, "A counter grows faster than max_rate", "A counter keeps growing faster than its `max_rate` limit allows, and that growth is not counted.", "Raise `max_rate`."},
	{CounterConditional, Warning, "A condition does not exclude a counter's growth", "The argument of `increase` is `nil` for a while, but the next sample still counts the growth during that time.", "Write `increase_if(x, condition)`."},
	{HeldValueLapsed, Warning, "A value is no longer counted after a long silence", "A series had no sample for longer than the default `max_gap` period, and its last value was not 0. `integral` and `time_weighted_mean` leave that value out from then on, which is wrong if the source reports only changes.", "Set `max_gap` to the longest time that a value may last."},
	{PointsRetried, Note, "A repeated delta point was counted once", "An OTLP delta point had the same start time, time and value as the one before, and was not counted again. That is correct if an exporter has retried.", "If several senders share the series, add the attribute that distinguishes them to `series`."},
	{RiseRefused, Note, "A rise above max_rate was not counted", "A counter has risen faster than its `max_rate` limit allows and has stayed at the higher level. The rise was not counted, which is correct if the meter was replaced.", "If the growth was real, raise `max_rate`."},
	{CounterForgotten, Note, "Growth during a long gap was not counted", "A counter went without a sample for longer than the default `max_gap` period, so its next sample only set a new baseline.", "Set `max_gap` to the value suggested in the message."},
	{CounterPauses, Note, "A counter grows mostly during gaps", "A series grows mostly during long gaps between samples, for example because a tariff field is used in `group_by` or `where`.", "Write `increase_if(x, condition)`."},
	{CounterInPartitions, Note, "A counter is spread over several partitions", "A counter's samples alternate between partitions. A long window can then miscount restarts or glitches, or misapply the `increase_if` condition.", "Make the producer key its records by series."},
	{ReadingsOnBoundary, Note, "Readings fall on window boundaries", "Readings are taken right at the start of windows, so each window reports the growth from the previous interval.", "Set `window.offset` to the value suggested in the message."},
	{BaselinesLost, Note, "The first value of new counters is not counted", "New series appear while the pipeline runs, and whatever they counted before their first sample is missing from the results.", "If they start at 0, write `baseline: zero`."},
	{RateOfEvents, Note, "A rate depends on the timing of events", "A counter is sent only when an event happens, so `rate` divides by intervals whose length depends on the timing of those events.", "Write `increase(x) / window_size()`."},
	{HeldPastNull, Note, "A value is still used after a null", "The last value is still used more than an hour after a record reported a missing value, such as null or \"unavailable\".", "If such a record means that the device is off, write `x ?? 0`."},
	{HeldTooLong, Note, "A value has not been updated for an unusually long time", "The last value of a series has been in effect for far longer than any earlier one. The device may have failed.", "Set `max_gap` to the value suggested in the message."},
	{HeldInRollup, Note, "A rollup holds values longer than the window does", "The last value is used for longer in a rollup than in the main window, because the default `max_gap` period depends on the window size.", "Set `max_gap`."},
}
