package status

import "time"

// Export is the state of the export of one sink, together with its updates topic, to a table. Only the worker that is
// exporting the sink reports it.
type Export struct {
	Database string // the name of the entry in databases
	Table    string // with its schema, if the spec names one
	Sink     string

	// Lag is the number of offsets in the sink and its updates topic that are not in the table yet. It includes the
	// markers of transactions. While the database cannot be reached, it is counted from the last known position.
	Lag int64
	// Current is the last time at which the table was known to have everything that the topics had. Until that has
	// happened once, it is the time at which this worker took the export over.
	Current time.Time
	// Blocked says that the last attempt has failed. The pipeline then has the problem export-blocked, which says why.
	Blocked bool

	Rows      int64 // results that this worker has sent to the table since it took the export over
	Withdrawn int64 // withdrawals that it has sent
}

// Behind returns for how long the table has been lacking results. It is 0 if nothing is waiting and nothing has failed.
func (e Export) Behind(now time.Time) time.Duration {
	// An export measures its lag several times a second, unless it is waiting for a server that does not answer.
	const trustedFor = 10 * time.Second
	if e.Lag == 0 && !e.Blocked && now.Sub(e.Current) < trustedFor {
		return 0
	}
	return max(0, now.Sub(e.Current))
}
