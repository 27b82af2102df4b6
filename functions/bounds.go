package functions

const (
	ofAnyWindow = "always has a value"
	halfOpen    = "a window covers the time from its start up to, but not including, its end"
)

var windowBounds = []Function{
	{
		Name: "window_start", Doc: "the start of the window, in seconds since the epoch",
		Formula: "middle - window_size / 2", Empty: ofAnyWindow, Source: halfOpen,
		Example: "window_start() of the window from 60 s to 70 s is 60",
		Unit:    SecondsUnit, Takes: Nothing, OfWindow: func(start, _ int64) float64 { return seconds(start) },
		Traits: Traits{Safe, Ignored, Varies, Other},
	},
	{
		Name: "window_end", Doc: "the end of the window, in seconds since the epoch",
		Formula: "middle + window_size / 2", Empty: ofAnyWindow, Source: halfOpen,
		Example: "window_end() of the window from 60 s to 70 s is 70",
		Unit:    SecondsUnit, Takes: Nothing, OfWindow: func(_, end int64) float64 { return seconds(end) },
		Traits: Traits{Safe, Ignored, Varies, Other},
	},
	{
		Name: "window_size", Doc: "the length of the window in seconds; divide count() by this length to get the number of records per second",
		Formula: "window_end() - window_start()", Empty: ofAnyWindow, Source: halfOpen,
		Example: "window_size() of the window from 60 s to 70 s is 10",
		Unit:    SecondsUnit, Takes: Nothing, OfWindow: func(start, end int64) float64 { return seconds(end - start) },
		Traits: Traits{Safe, Ignored, Varies, Other},
	},
}

// seconds converts nanoseconds to the nearest float64 number of seconds. float64(ns) / 1e9 would round twice, and could
// miss that value.
func seconds(ns int64) float64 { return pairOf(ns).over(1e9).hi }
