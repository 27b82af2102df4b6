package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file tells apart the two histories that a dismissed Kafka batch can have below the committed offset. If it could
// never be read, its first reading has marked the windows next to it. If it was damaged later, its records have counted,
// and now the open windows and the deduplicator lack them.
//
// The checkpoint already lists the records that were refused for an unknown schema id, for as long as they may be read
// again. A batch that was stepped over joins that list, under an id of its own which no registry gives out.

// pseudoSchema returns the id under which a batch is listed.
func pseudoSchema(bad *stream.BadRecord) int32 { return math.MinInt32 + int32(bad.Offset%(1<<30)) }

// noteSteppedOver lists a batch, and reports whether it was not listed before.
func (p *partition) noteSteppedOver(bad *stream.BadRecord) (isNew bool) {
	isNew = !p.replay.unknownSchemas.Refused(pseudoSchema(bad), bad.Offset)
	p.replay.unknownSchemas.Add(pseudoSchema(bad), bad.Offset)
	return isNew
}

// stepOver is called for a batch whose records the windows would have got. If they have counted before, they may have
// been in any open window up to the largest event time of the commit. Otherwise they may have been late for any
// final window, so a revision has to find the windows that need the warning.
func (s *shard) stepOver(p *partition, bad *stream.BadRecord) {
	isNew := p.noteSteppedOver(bad)
	if isNew && bad.FirstOffset() < p.offsets.committed && !p.warnings.reevaluates {
		s.warn(p, warned.Before(stream.WindowsPartial|s.plan.SeriesWarning(), warned.Later(p.progress.largestTime, 1)))
	}
	revisableFrom := max(s.scratch.now-int64(s.plan.Spec.Updates.Revise), s.revisableAfter())
	if bad.Offset >= p.offsets.committed && revisableFrom < s.committedThrough {
		s.reviseRange(p, warned.Range{From: revisableFrom, To: s.committedThrough, Offset: bad.Offset}, s.scratch.now)
	}
}

// stepOverEarlier is called for each batch that the deduplicator meets. It reports whether only the deduplicator needs
// the batch, and its records may have counted, so that their copies would count again.
func (d *dedupWork) stepOverEarlier(bad *stream.BadRecord) (hasLostRows bool) {
	hasLostRows = true
	for _, p := range d.inSizes {
		if bad.Offset >= p.offsets.applied { // This size lists the batch when it applies it.
			hasLostRows = false
			continue
		}
		isNew := p.noteSteppedOver(bad)
		hasLostRows = hasLostRows && isNew
	}
	return hasLostRows
}
