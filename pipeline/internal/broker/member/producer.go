package member

import "github.com/twmb/franz-go/pkg/kgo"

// ProducerOptions returns the options of a further transactional producer, with what memberships have learnt about
// brokers and topics. Only the worker's goroutine may call it.
func (p *Pipeline) ProducerOptions(transactionalID string) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(p.Brokers...),
		kgo.ProducerBatchCompression(p.compression()...),
		kgo.ProducerBatchMaxBytesFn(p.batchLimits.of),
		kgo.TransactionalID(transactionalID),
		kgo.TransactionTimeout(p.Timing.Transaction),
	}, p.Options...)
}

// compression returns the codecs to use, the best one first.
func (p *Pipeline) compression() []kgo.CompressionCodec {
	if p.uncompressed {
		return []kgo.CompressionCodec{kgo.NoCompression()}
	}
	return []kgo.CompressionCodec{kgo.SnappyCompression(), kgo.NoCompression()}
}
