package cluster

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Sorted converts kgo's form to a sorted list.
func Sorted(topics map[string][]int32) []stream.Partition {
	var ids []stream.Partition
	for topic, numbers := range topics {
		for _, n := range numbers {
			ids = append(ids, stream.Partition{Topic: topic, ID: n})
		}
	}
	slices.SortFunc(ids, stream.Partition.Compare)
	return ids
}

// ByTopic is the inverse of Sorted.
func ByTopic(ids []stream.Partition) map[string][]int32 {
	m := map[string][]int32{}
	for _, id := range ids {
		m[id.Topic] = append(m[id.Topic], id.ID)
	}
	return m
}

// TopicsOf returns the topics of partitions, sorted.
func TopicsOf(ids []stream.Partition) []string {
	var topics []string
	for _, id := range ids {
		topics = append(topics, id.Topic)
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}
