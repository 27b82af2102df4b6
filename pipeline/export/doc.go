// Package export is the folder of the packages that copy results from Kafka to tables in PostgreSQL. The export is an
// ordinary reader of sinks and updates topics, so the core knows nothing about it, and a database that is down delays
// nothing else.
//
//	table     the names, columns and SQL statements of a table, as they follow from a plan; it connects to nothing
//	feed      the order in which the records of a sink and its updates topic are applied, and what each does to its row
//	postgres  the connections, and the statement that writes rows and offsets together
//	exporter  the consumer group that gives each sink to one worker, with retries, problems and status
//
// Begin with feed.
package export
