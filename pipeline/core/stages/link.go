package stages

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out from the specs alone which sources of a pipeline are the sinks of earlier stages.

// Link says that a source topic of one pipeline is a sink of another.
type Link struct {
	Topic  string
	Reader *planner.Plan
	Writer *planner.Plan // the first one, if the sink has several
	// Obstacle is why the reader cannot follow the writer's commits, or NoObstacle.
	Obstacle Obstacle
}

// Obstacle is a reason why the commits of a first stage say nothing about the event times that its reader will see.
type Obstacle int

// The obstacles.
const (
	NoObstacle     Obstacle = iota
	SeveralWriters          // more than one pipeline writes the sink
	Cycle                   // the pipelines read each other's results, so each would wait for the other
	WriterSessions          // the middle of a session can be long before its end
	WriterSpans             // and so can the middle of a span
	ReaderSessions          // sessions decide by each partition's own records which ones are late
	OwnTime                 // the reader takes its event time from a field
)

// Links returns the links from a pipeline to its earlier stages. loaded has all pipelines of the spec. Only topics with
// exact names count, because a pattern never matches a topic that a pipeline writes.
func Links(reader *planner.Plan, loaded []*planner.Plan) []Link {
	var links []Link
	for _, topic := range reader.Exact() {
		writers := writersOf(topic, loaded)
		if len(writers) == 0 {
			continue
		}
		link := Link{Topic: topic, Reader: reader, Writer: writers[0], Obstacle: SeveralWriters}
		if len(writers) == 1 {
			link.Obstacle = link.findObstacle(loaded)
		}
		links = append(links, link)
	}
	return links
}

// Followed returns those of Links that have no obstacle.
func Followed(reader *planner.Plan, loaded []*planner.Plan) []Link {
	return slices.DeleteFunc(Links(reader, loaded), func(l Link) bool { return l.Obstacle != NoObstacle })
}

// Chained reports whether a pipeline reads the results of another loaded one, or another one reads its results.
func Chained(p *planner.Plan, loaded []*planner.Plan) bool {
	readsItsResults := func(reader *planner.Plan) bool {
		return slices.ContainsFunc(reader.Exact(), p.WritesResults)
	}
	return len(Links(p, loaded)) > 0 || slices.ContainsFunc(loaded, readsItsResults)
}

// Untiled returns the source topics of a reader whose writers have hopping windows, sessions or spans. Such windows do not
// divide time among themselves, so it is normal that they cross the boundaries of the reader's windows.
func Untiled(reader *planner.Plan, loaded []*planner.Plan) []string {
	var topics []string
	for _, link := range Links(reader, loaded) {
		if !IsTumbling(link.Size()) {
			topics = append(topics, link.Topic)
		}
	}
	return topics
}

// Size returns the window size of the writer, possibly a rollup, whose results go to the topic.
func (l Link) Size() *planner.Plan { return l.Writer.SizeOf(l.Topic) }

// findObstacle returns the obstacle of a link with a single writer. A mark promises that no later result has an event time
// before the middle of the writer's next window, and each obstacle is a way in which that could be false or of no use.
func (l Link) findObstacle(loaded []*planner.Plan) Obstacle {
	switch {
	case dependsOn(l.Writer, l.Reader, loaded, map[*planner.Plan]bool{}):
		return Cycle
	case l.Writer.Spec.Window.Kind() == spec.KindSessions:
		return WriterSessions
	case l.Writer.Spec.Window.Spans != nil:
		return WriterSpans
	case l.Reader.Spec.Window.Kind() == spec.KindSessions:
		return ReaderSessions
	case HasTimeField(l.Reader, l.Topic):
		return OwnTime
	}
	return NoObstacle
}

// writersOf returns the pipelines that have a topic as the sink of their final results.
func writersOf(topic string, loaded []*planner.Plan) []*planner.Plan {
	var writers []*planner.Plan
	for _, p := range loaded {
		if p.WritesResults(topic) {
			writers = append(writers, p)
		}
	}
	return writers
}

// ResultWriters returns the pipelines that have a topic as a sink or as an updates topic.
func ResultWriters(topic string, loaded []*planner.Plan) (writers []*planner.Plan) {
	for _, p := range loaded {
		if mayWrite(p, topic) && p.Writes(topic) && topic != p.DeadLetter() {
			writers = append(writers, p)
		}
	}
	return writers
}

// mayWrite rules out most topics much faster than Plan.Writes does, which matters with thousands of pipelines.
func mayWrite(p *planner.Plan, topic string) bool {
	if len(p.Spec.Rollups) > 0 || p.Spec.Updates.Enabled() {
		return true
	}
	template := p.Spec.Sink.Topic
	begin, _, _ := strings.Cut(template, "{")
	end := template[strings.LastIndexByte(template, '}')+1:]
	return strings.HasPrefix(topic, begin) && strings.HasSuffix(topic, end)
}

// dependsOn reports whether one pipeline reads the results of another, directly or through further stages.
func dependsOn(reader, other *planner.Plan, loaded []*planner.Plan, seen map[*planner.Plan]bool) bool {
	if reader.Spec.Identity() == other.Spec.Identity() {
		return true
	}
	seen[reader] = true
	for _, topic := range reader.Exact() {
		for _, writer := range writersOf(topic, loaded) {
			if !seen[writer] && dependsOn(writer, other, loaded, seen) {
				return true
			}
		}
	}
	return false
}
