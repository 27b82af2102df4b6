package detect

// Verdict says how much a finding matters, for the detectors whose finding can matter more or less.
type Verdict int

// The verdicts, in ascending order. Only the last three come with a finding.
const (
	Undecided Verdict = iota // there is too little evidence, so the last verdict stands
	Healthy                  // an earlier problem is over
	Harmless                 // it is worth a line in the log, but must not set off an alert
	Harmful                  // it is a problem
	Blocking                 // it is the reason why the pipeline is not working
)
