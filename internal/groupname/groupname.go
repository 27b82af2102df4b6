// Package groupname derives the names of the consumer groups of a pipeline and its backfills from the pipeline's id.
// Kafka stores committed offsets under the name of the group, so changing these rules would make deployed pipelines
// lose their offsets.
package groupname

import "strings"

// Of returns the consumer group of the pipeline with an id. prefix is the --group of its workers.
func Of(prefix, id string) string { return prefix + "." + id }

// OfBackfill returns the consumer group of a pipeline's backfills. It does not look like that of a pipeline.
func OfBackfill(prefix, id string) string { return prefix + "-backfill-" + id }

// Prefix returns the --group under which the pipeline with an id has a consumer group, if there is one.
func Prefix(group, id string) (prefix string, ok bool) { return strings.CutSuffix(group, Of("", id)) }

// exportSuffix ends the name of the consumer group of every export.
const exportSuffix = ".export"

// OfExport returns the consumer group of the export of a pipeline, given the pipeline's own group.
func OfExport(group string) string { return group + exportSuffix }

// Exporter returns the group of the pipeline whose export would have a group of this name, if there can be one.
//
// The name alone proves nothing, because a --group may contain dots. For example, a.b.export is also the group of a
// pipeline with the id export under --group a.b. Only the offsets of a pipeline have checkpoints.
func Exporter(group string) (pipelineGroup string, ok bool) {
	return strings.CutSuffix(group, exportSuffix)
}
