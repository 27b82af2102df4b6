// Package broker holds the packages that ask Kafka for something, and those that every client of Kafka in aggrun
// shares. Begin with cluster.
//
//   - cluster reads topics, their settings, offsets and last records, and schemas. It also creates topics.
//   - statetopic writes and reads the state topic, which holds snapshots and the series state, or carry.
//   - resultvalues reads the fields of a stored result, and compares them.
//   - results reads a sink for `aggrun tail` and the status page.
//   - embedded is a broker with registries inside the process, for `aggrun dev`, the demo and tests.
//   - batchbuffers decompresses fetched batches into memory that is used again.
//   - batchsnappy compresses batches of results.
//   - memory has the budget for the bytes that are read, and stops the largest pipeline before the process runs out of memory.
//   - guard keeps a panic in one pipeline from ending the others.
package broker
