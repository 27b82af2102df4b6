package functions

const eventTime = "event time, then topic, partition and offset"

var firstAndLast = []Function{
	{
		Name: "first", Doc: "the value with the earliest event time, or the first such value if there is a tie",
		Formula: "the value of x at time `min(t)`", Empty: noneOfNone, Source: eventTime,
		Example: "first(x) of 3 at 7 s, 1 at 5 s, 4 at 8 s is 1",
		Unit:    SameUnit, Takes: Values, Operation: true, Kind: Ends, TextKind: TextEnds,
		Value: of(anyEnds.firstValue), Text: textOf((*textEnds).firstString),
		Traits: Traits{Safe, Ignored, Varies, Level},
	},
	{
		Name: "last", Doc: "the value with the latest event time, or the last such value if there is a tie",
		Formula: "the value of x at time `max(t)`", Empty: noneOfNone, Source: eventTime,
		Example: "last(x) of 3 at 8 s, 1 at 5 s, 4 at 7 s is 3",
		Unit:    SameUnit, Takes: Values, Operation: true, Kind: Ends, TextKind: TextEnds,
		Value: of(anyEnds.lastValue), Text: textOf((*textEnds).lastString),
		Traits: Traits{Safe, Ignored, Varies, Level},
	},
	{
		Name: "first_time", Doc: "the event time of the first value, in seconds since the epoch",
		Formula: "min(t)", Empty: noneOfNone, Source: eventTime,
		Example: "first_time(x) of 3 at 7 s, 1 at 5.5 s, 4 at 8 s is 5.5",
		Unit:    SecondsUnit, Takes: Values, Operation: true, Kind: Ends, TextKind: TextEnds, Value: of(anyEnds.firstTime),
		Traits: Traits{Safe, Ignored, Varies, RecordTime},
	},
	{
		Name: "last_time", Doc: "the event time of the last value, in seconds since the epoch",
		Formula: "max(t)", Empty: noneOfNone, Source: eventTime,
		Example: "last_time(x) of 3 at 7 s, 1 at 5 s, 4 at 8.25 s is 8.25",
		Unit:    SecondsUnit, Takes: Values, Operation: true, Kind: Ends, TextKind: TextEnds, Value: of(anyEnds.lastTime),
		Traits: Traits{Safe, Ignored, Varies, RecordTime},
	},
}

// anyEnds is what the accumulators ends and textEnds have in common, so that a function can read either.
type anyEnds interface {
	firstValue() (float64, bool)
	lastValue() (float64, bool)
	firstTime() (float64, bool)
	lastTime() (float64, bool)
}

// ends keeps the first and the last value by event time. Among values with equal times, the order in which they were
// added decides.
type ends struct {
	first, last instant
	any         bool
}

type instant struct {
	time  int64 // ns since the epoch
	value float64
}

func (e *ends) Add(times []int64, values []float64) {
	if len(values) == 0 {
		return
	}
	first, last := instant{times[0], values[0]}, instant{times[0], values[0]}
	for i, t := range times[:len(values)] {
		if t < first.time {
			first = instant{t, values[i]}
		}
		if t >= last.time {
			last = instant{t, values[i]}
		}
	}
	e.fold(first, last)
}

func (e *ends) Merge(other Accumulator) {
	if o := other.(*ends); o.any {
		e.fold(o.first, o.last)
	}
}

// fold updates e with the first and the last of values that were added after its own.
func (e *ends) fold(first, last instant) {
	if !e.any || first.time < e.first.time {
		e.first = first
	}
	if !e.any || last.time >= e.last.time {
		e.last = last
	}
	e.any = true
}

func (e *ends) Reset() { *e = ends{} }

func (e *ends) firstValue() (float64, bool) { return e.read(e.first.value) }

func (e *ends) lastValue() (float64, bool) { return e.read(e.last.value) }

func (e *ends) firstTime() (float64, bool) { return e.read(seconds(e.first.time)) }

func (e *ends) lastTime() (float64, bool) { return e.read(seconds(e.last.time)) }

func (e *ends) read(v float64) (float64, bool) {
	if !e.any {
		return none()
	}
	return some(v)
}
