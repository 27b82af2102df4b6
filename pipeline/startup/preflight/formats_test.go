package preflight_test

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestOtherFormats(t *testing.T) {
	play(t, "formats", func(s *scene) {
		f := s.with(byBackfill).check
		s.topic("objects", xOne, "")
		f("JSON for Avro", "source: objects", finding.WrongFormat)
		f("JSON for text", "source: {topics: objects, format: text}, aggregates: {n: count()}", finding.FormatDoubtful)
		s.topic("lines", "cpu,host=a x=1 1780271940000000000")
		f("line protocol for JSON", reading("lines"), finding.WrongFormat)
		s.with(byBackfill, committed("g.p", cluster.Commits{{Topic: "lines"}: {}})).check("the group has read the topic", reading("lines"))
		s.topic("framed", string(world.Framed(1, 2)))
		f("a schema id", reading("framed"), finding.WrongFormat)
		s.topic("mixed", string(world.Framed(1, 2)), xOne)
		f("one record can be read", reading("mixed"))
		s.topic("long", "\x00\x00\x00\x00\x00\x00\x00\x07")
		f("a small long", reading("long"), finding.WrongFormat)
		s.topic("large", "\x00\x00\x01\x9e\x12\x34\x56\x07")
		f("a large long", reading("large"), finding.WrongFormat)
		s.topic("double", "\x40\x35\x80\x00\x00\x00\x00\x00", strings.Repeat("\x00", 8))
		f("a double", reading("double"), finding.FormatDoubtful)
		s.topic("words", "hello world")
		f("plain text", reading("words"), finding.FormatDoubtful)
		f("plain text for Avro", "source: words", finding.FormatDoubtful)
		s.topic("messages", "\x0a\x01a\x10\x07")
		f("Protobuf without an id", reading("messages"), finding.FormatDoubtful)
		s.topic("numbers", "21.5", "GET status=200")
		f("other lines are text too", "source: {topics: numbers, format: text}, aggregates: {n: count()}")
		s.topic("requests", "GET status=200")
		f("even if they look like line protocol", "source: {topics: requests, format: text}, aggregates: {n: count()}")
	})
}
