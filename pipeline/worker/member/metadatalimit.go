package member

import (
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// This file fits checkpoints into the offset metadata of brokers that allow less than Apache Kafka's 4,096 bytes.
//
// No request tells a client that limit. So a process commits its checkpoints as they are until the brokers refuse one,
// and shortens them from then on. On such a cluster, the first long commit of each process is aborted and repeated.

// smallMetadata is the limit of Azure Event Hubs in bytes, which is the lowest that a service is known to have.
const smallMetadata = 1024

// metadataLimit is what a pipeline has learnt of the brokers' limit. Only the worker's goroutine uses it.
type metadataLimit struct {
	refused  bool // the brokers have refused metadata as too long
	bytes    int  // the length to aim for since then
	shrinker checkpoint.Shrinker
}

// fit returns the offsets with metadata that is within the limit, as far as it can be shortened.
func (l *metadataLimit) fit(offsets []engine.Offset) []engine.Offset {
	if !l.refused {
		return offsets
	}
	fitted := make([]engine.Offset, len(offsets))
	for i, o := range offsets {
		o.Metadata = l.shrinker.Shrink(o.Metadata, o.At, l.bytes)
		fitted[i] = o
	}
	return fitted
}

// noteRefused lowers the limit after the brokers have answered some offsets with err, an OFFSET_METADATA_TOO_LARGE. It
// returns nil if the commit may be tried again, and a Stop if its metadata cannot be any shorter.
func (l *metadataLimit) noteRefused(sent []engine.Offset, err error) error {
	longest := longestMetadata(sent)
	l.refused = true
	l.bytes = min(longest-1, smallMetadata)
	if longestMetadata(l.fit(sent)) < longest {
		return nil
	}
	return cluster.StopFor(err, "the broker rejects the metadata that aggrun commits with its offsets, which has %d bytes "+
		"and cannot be shortened any further. Raise offset.metadata.max.bytes on the brokers to 4096 or more. If your "+
		"service does not allow that (Azure Event Hubs has a fixed limit of 1,024 bytes), the pipeline has to store less. "+
		"Each window size adds to the metadata, so move some rollups to a separate pipeline. Without rollups, remove "+
		"`unique` or use shorter windows or sessions", longest)
}

// longestMetadata returns the size of the longest metadata among the offsets, in bytes.
func longestMetadata(offsets []engine.Offset) int {
	longest := 0
	for _, o := range offsets {
		longest = max(longest, len(o.Metadata))
	}
	return longest
}
