package records

import "github.com/twmb/franz-go/pkg/kgo"

// HeaderBackfill is the header of results that a backfill wrote. They are not in the order of their
// windows, and may replace earlier results.
const HeaderBackfill = "aggrun-backfill"

// BackfillMark returns the value of HeaderBackfill, or nil if a record has none.
func BackfillMark(r *kgo.Record) []byte {
	for _, h := range r.Headers {
		if h.Key == HeaderBackfill {
			return h.Value
		}
	}
	return nil
}

// HeaderUpdatesTopic is the header of a result or a tombstone that a backfill has written to a sink, if the pipeline has
// updates. It names the updates topic, which has the same version or a later one. A reader of both topics can leave the
// record to its twin there, because only that one is in order with the revisions.
const HeaderUpdatesTopic = "aggrun-updates-topic"

// UpdatesTopicOf returns the value of HeaderUpdatesTopic, or "".
func UpdatesTopicOf(r *kgo.Record) string { return string(headerOf(r, HeaderUpdatesTopic)) }

// HeaderSuperseded is the header of a tombstone for a result without groups, if the same window now has a result under
// another key. It has that key. A reader that ignores the keys of such results must ignore the tombstone too.
const HeaderSuperseded = "aggrun-superseded-by"

// IsSuperseded reports whether a tombstone has HeaderSuperseded.
func IsSuperseded(r *kgo.Record) bool { return headerOf(r, HeaderSuperseded) != nil }
