// Package broker holds the packages that ask Kafka for something, and those that every client of Kafka in aggrun
// shares. Begin with cluster.
//
//   - cluster reads topics, their settings, offsets and last records, and schemas. It also creates topics.
//   - statetopic writes and reads the state topic, which holds snapshots and the series state, or carry.
//   - resultvalues reads the fields of a stored result, and compares them.
//   - inquiry lets the steps of one start, reload or command share the answers of registries.
//   - retry says for each error of a broker or registry whether to retry, wait or stop.
//   - batchbuffers decompresses fetched batches into memory that is used again.
//   - batchsnappy compresses batches of results.
//   - memory has the budget for the bytes that are read, and stops the largest pipeline before the process runs out of memory.
//   - guard keeps a panic in one pipeline from ending the others.
package broker
