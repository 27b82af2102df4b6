package member

import "github.com/twmb/franz-go/pkg/kgo"

// This file shares what memberships have learnt about producing with the pipeline's other transactional producer, that
// of a revision run, which writes windows again after late records.

// ProducerOptions returns the options of a further transactional producer. They follow the size limits of the topics,
// and whether the brokers accept compression. Only the worker's goroutine may call it.
func (p *Pipeline) ProducerOptions(transactionalID string) []kgo.Opt {
	options := []kgo.Opt{
		kgo.SeedBrokers(p.Brokers...),
		kgo.ProducerBatchCompression(p.compression()...),
		kgo.ProducerBatchMaxBytesFn(p.batchLimits.of),
		kgo.TransactionalID(transactionalID),
		kgo.TransactionTimeout(p.Timing.Transaction),
	}
	return append(options, p.Options...)
}

// compression returns the codecs to use, the preferred one first. Once brokers have refused compressed records, this
// process no longer compresses those of the pipeline.
func (p *Pipeline) compression() []kgo.CompressionCodec {
	if p.uncompressed {
		return []kgo.CompressionCodec{kgo.NoCompression()}
	}
	return []kgo.CompressionCodec{kgo.SnappyCompression(), kgo.NoCompression()}
}
