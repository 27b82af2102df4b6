package stream

// Status says which version of its window a result in an updates topic is. Results in a sink have none.
type Status uint8

// The statuses.
const (
	Partial Status = iota + 1 // the window is open
	Final                     // the sink has got the same result
	Revised                   // it was computed again after that
)

// StatusField is the field of a result that has its Status.
const StatusField = "window_status"

func (s Status) String() string { return [...]string{"", "partial", "final", "revised"}[s] }
