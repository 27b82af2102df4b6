package spec

import (
	"fmt"
	"strings"
)

// RecordPosition identifies a record in Kafka.
type RecordPosition struct {
	Topic     string
	Partition int32
	Offset    int64
}

// String returns the position as a spec writes it, such as api-events/2/12150.
func (p RecordPosition) String() string {
	return fmt.Sprintf("%s/%d/%d", p.Topic, p.Partition, p.Offset)
}

// parseRecordPosition is the inverse of String. The schema has checked the form of the text.
func parseRecordPosition(text string) (RecordPosition, error) {
	topic, numbers, _ := strings.Cut(text, "/")
	p := RecordPosition{Topic: topic}
	_, err := fmt.Sscanf(numbers, "%d/%d", &p.Partition, &p.Offset)
	return p, err
}
