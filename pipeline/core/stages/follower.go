package stages

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file turns what the brokers say about the earlier stages into marks.
//
// A link is a source topic of one pipeline that is the sink of another, its writer (link.go). For each View, the follower
// takes these steps, for the links of the earliest stages first:
//
//  1. It finds the partitions whose results go to the link's topic, and leaves out those that the writer cannot use
//     (topics.go).
//  2. It groups them into shards, and reads from their commits how far each has come and whether it is idle (shard.go).
//  3. It combines the shards into one progress (progress.go), and their missing windows into one History (history.go).
//  4. It gives each partition of the link's topic a mark with that progress, at the offset where the partition ends.
//
// With three stages, the links between the first two are needed too: a shard of the second stage is idle only if the first
// stage is, however long it has been without records. Times are in ns, and None is less than any other time.

// View is what the brokers say about the earlier stages. It has to be filled in this order: Now, then all Commits, and
// then Ends. The results of a commit are then below the ends.
//
// The commits need not be stable offsets. A transaction that is still open leaves the commit before it visible, which
// remains true.
type View struct {
	Now int64
	// Commits has the commits of each of Follower.Writers, by pipeline id. A pipeline is left out if we may not read its
	// offsets or describe its sources.
	Commits map[string]map[stream.Partition]checkpoint.Committed
	// Partitions has the number of partitions of each existing topic that Follower.Needs.
	Partitions map[string]int32
	// Ends has the high watermarks of these partitions, except for those that the brokers have not reported.
	Ends map[stream.Partition]int64
}

// Fallback is why a second stage has to estimate its watermark although the specs have no Obstacle.
type Fallback int

// The fallbacks.
const (
	NoFallback Fallback = iota
	Denied              // the View has no access to the first stage
	NoCommits           // the sink has results, but the first stage's consumer group has no commits
	NoSources           // no source topic of the first stage leads to the sink, so it has no shards
)

// Standing says how far the first stage of a link has come.
type Standing struct {
	Link
	Progress // in the event time of its results
	Fallback Fallback
	// Slowest is the shard that limits the progress. It is nil if all shards are idle, and after a fallback.
	Slowest *Shard
	// Furthest is the largest committed-through time of any shard.
	Furthest int64
	// HasOpenWindows says that a shard of this or an earlier stage has records whose windows are not written yet.
	HasOpenWindows bool
	// History says which windows of the first stage are missing. It is nil after a fallback.
	History *History
	// HiddenTopics is how many of the topics that the first stage reads are not in the View (topics.go).
	HiddenTopics int

	// missesShards says that this or an earlier stage has shards whose commits are not followed.
	missesShards bool
}

// Follower follows the earlier stages of one pipeline.
type Follower struct {
	loaded  []*planner.Plan
	links   []Link // to the stages that the pipeline reads itself
	all     []Link // these and the links of all earlier stages, each after those of its writer
	writers []*planner.Plan
	sinks   map[string]bool         // the topics of all these links
	feeds   map[string][]string     // a cache of feedsOf
	leads   map[*planner.Plan]int64 // for each stage, the largest Lead of its sources
	noises  map[noiseKey]*noise
	bounded bool
	// hadResults has the sinks that were not empty in an earlier View. Only these can show that commits are missing,
	// because a first stage may start between the commits and the ends of one View.
	hadResults map[string]bool
	hasLooked  bool
	lastNewest Newest   // that of the last View
	lastTopics []string // those of the last View
	// confirmed has, by topic, the last progress that a list of topics has confirmed (topics.go).
	confirmed map[string]confirmable
}

// NewFollower returns the follower of a pipeline. loaded has all pipelines of the spec. bounded is set under
// --until-end, where nothing waits for a silence.
func NewFollower(reader *planner.Plan, loaded []*planner.Plan, bounded bool) *Follower {
	f := &Follower{
		loaded:     loaded,
		leads:      map[*planner.Plan]int64{},
		sinks:      map[string]bool{},
		feeds:      map[string][]string{},
		noises:     map[noiseKey]*noise{},
		bounded:    bounded,
		hadResults: map[string]bool{},
		confirmed:  map[string]confirmable{},
	}
	f.links = f.discover(reader)
	return f
}

// discover returns the links of a pipeline, and notes all stages before it.
func (f *Follower) discover(reader *planner.Plan) []Link {
	links := Followed(reader, f.loaded)
	for _, link := range links {
		f.sinks[link.Topic] = true
		if !slices.Contains(f.writers, link.Writer) {
			f.writers = append(f.writers, link.Writer)
			f.discover(link.Writer)
		}
		f.leads[reader] = max(f.leads[reader], f.leadOf(link))
	}
	f.all = append(f.all, links...)
	return links
}

// leadOf returns the Lead of a link's marks, which is half a window for each stage of the longest chain to its topic. For
// example, --close-open at 12:01 gives the hour a result of 12:30, and a next stage of hours may then do the same.
//
// A writer with window.empty also writes the windows up to its own watermark, which is then a whole window further ahead.
func (f *Follower) leadOf(link Link) int64 {
	ofInput := f.leads[link.Writer]
	if link.Size().Spec.Window.Empty {
		ofInput = stream.Times(3, ofInput)
	}
	return stream.Plus(ofInput, link.Size().MaxSpan()/2)
}

// Links returns the links that the pipeline follows. Without any, it needs no View.
func (f *Follower) Links() []Link { return f.links }

// Follows reports whether a topic is that of one of Links.
func (f *Follower) Follows(topic string) bool {
	return slices.ContainsFunc(f.links, func(l Link) bool { return l.Topic == topic })
}

// HasLooked reports whether Follow has been called. The first View alone cannot show that commits are missing.
func (f *Follower) HasLooked() bool { return f.hasLooked }

// Writers returns the earlier stages, including those that the pipeline reads only through others.
func (f *Follower) Writers() []*planner.Plan { return f.writers }

// Needs reports whether a View has to include a topic.
func (f *Follower) Needs(topic string) bool { return f.sinks[topic] || len(f.feedsOf(topic)) > 0 }

// feedsOf returns the followed sinks that get results of a topic.
func (f *Follower) feedsOf(topic string) []string {
	sinks, known := f.feeds[topic]
	if known {
		return sinks
	}
	for _, writer := range f.writers {
		if writer.Matches(topic, f.loaded) {
			sinks = append(sinks, writer.Sinks(topic)...)
		}
	}
	sinks = slices.DeleteFunc(sinks, func(sink string) bool { return !f.sinks[sink] })
	f.feeds[topic] = sinks
	return sinks
}

// Follow returns a mark for each partition of the followed sinks, and the standing of each of Links. The worker has to
// get all marks of one View at once, or it could leave out a first stage that has just stopped being idle.
func (f *Follower) Follow(v View) (marks []Mark, standings []Standing) {
	r := reading{Follower: f, View: v, sources: map[string][]stream.Partition{}, standings: map[input]*Standing{}}
	f.lastTopics = slices.Sorted(maps.Keys(v.Partitions))
	for _, topic := range f.lastTopics {
		for _, sink := range f.feedsOf(topic) {
			r.sources[sink] = append(r.sources[sink], v.partitionsOf(topic)...)
		}
	}
	r.findStandings()
	for _, link := range f.links {
		standing := *r.standings[input{link.Reader, link.Topic}]
		standings = append(standings, standing)
		for _, id := range v.partitionsOf(link.Topic) {
			mark := Mark{Partition: id, Progress: Busy(stream.None), At: v.Now, Lead: f.leadOf(link)}
			mark.HasOpenWindows = standing.HasOpenWindows
			mark.Estimate = standing.Fallback != NoFallback
			mark.History = standing.History
			mark.MissesShards = standing.missesShards
			if end, known := v.Ends[id]; known { // Without its end, the partition keeps the watermark that it has.
				mark.Offset = end
				mark.Progress = standing.Progress
			}
			marks = append(marks, mark)
		}
	}
	for id, end := range v.Ends {
		if end > 0 && f.sinks[id.Topic] {
			f.hadResults[id.Topic] = true
		}
	}
	f.hasLooked = true
	f.lastNewest = r.newest
	return marks, standings
}

func (v View) partitionsOf(topic string) []stream.Partition {
	ids := make([]stream.Partition, v.Partitions[topic])
	for i := range ids {
		ids[i] = stream.Partition{Topic: topic, ID: int32(i)}
	}
	return ids
}

// reading is the work on one View.
type reading struct {
	*Follower
	View
	sources   map[string][]stream.Partition // by sink, the partitions whose results go there
	standings map[input]*Standing
	newest    Newest // of the ordinary sources of all earlier stages
}

// input is a source topic of a pipeline.
type input struct {
	reader *planner.Plan
	topic  string
}

// findStandings finds out how far each earlier stage has come. An idle shard goes by the newest record of any stage, so
// the shards of all stages are read first.
func (r *reading) findStandings() {
	shards := make([][]*Shard, len(r.all))
	for i, link := range r.all {
		s := &Standing{Link: link, Progress: Busy(stream.None), Furthest: stream.None, Fallback: r.fallbackOf(link)}
		r.standings[input{link.Reader, link.Topic}] = s
		if s.Fallback == NoFallback {
			shards[i] = r.readShards(s)
		} else {
			// A single shard writes its results in order, so they are as safe to read as any ordered topic. But if a pattern
			// shows no commits, they may all be hidden, and the fallback is then not what the user has chosen.
			mayBeHidden := s.Fallback != Denied && link.Writer.HasPatterns()
			s.missesShards = link.Size().ByPartition() || mayBeHidden
		}
	}
	for i, link := range r.all {
		if len(shards[i]) > 0 {
			r.combineShards(r.standings[input{link.Reader, link.Topic}], shards[i])
		}
	}
}

// readShards returns the shards of a standing, and sets those of its fields that do not depend on whether they are idle.
// There is at least one shard: the link has no fallback, so it has sources, and usedPartitions leaves out only topics without
// commits, and only on the word of a topic that has one.
func (r *reading) readShards(s *Standing) []*Shard {
	checkpoints := r.checkpointsOf(s.Link)
	used := r.usedPartitions(s.Link, checkpoints)
	shards := r.shardsOf(s.Link, used, checkpoints)
	if len(checkpoints) == 0 && s.Writer.HasPatterns() {
		shards[0].waitFor(NotStarted) // Only a commit can say whether the pattern matches topics that are hidden.
	}
	hidden := hiddenTopics(s.Link, shards, checkpoints)
	if s.Size().ByPartition() {
		s.HiddenTopics = hidden
	} else if hidden > 0 {
		shards[0].waitFor(PartlyHidden) // The commits show how far the shard has come, so waiting for it loses nothing.
	}

	s.History = r.historyOf(s.Link, shards)
	s.missesShards = s.HiddenTopics > 0
	for _, topic := range topicsOf(used) {
		// The shards may seem idle only because those of the earlier stage are not seen.
		if earlier := r.standings[input{s.Writer, topic}]; earlier != nil && earlier.missesShards {
			s.missesShards = true
		}
	}
	return shards
}

// fallbackOf returns why the commits in the View say nothing about a link's topic, if that is so. Missing commits alone are
// no reason, because a first stage that has not started yet has none, and has to be waited for.
func (r *reading) fallbackOf(link Link) Fallback {
	commits, permitted := r.Commits[link.Writer.Spec.Identity()]
	hasCommits := slices.ContainsFunc(r.sources[link.Topic], func(id stream.Partition) bool {
		commit, found := commits[id]
		return found && commit.Offset >= 0
	})
	switch {
	case !permitted:
		return Denied
	case !hasCommits && r.hadResults[link.Topic]:
		return NoCommits
	case len(r.sources[link.Topic]) == 0:
		return NoSources
	}
	return NoFallback
}

// combineShards sets a standing from the shards that write its sink.
func (r *reading) combineShards(s *Standing, shards []*Shard) {
	// The shard with the newest record knows best how late records arrive now. Another one may remember the delay of
	// an import that ended long ago.
	newest := shards[0]
	for _, shard := range shards {
		s.Furthest = max(s.Furthest, shard.CommittedThrough)
		if shard.largestRaw > newest.largestRaw {
			newest = shard
		}
	}
	inputs := make([]Progress, len(shards))
	for i, shard := range shards {
		inputs[i] = r.assess(shard, s.Link, newest.delay)
		mayHaveUnseenWindows := shard.Wait >= NotStarted // It has records, but no commit says what became of them.
		if shard.hasOpenWindow || mayHaveUnseenWindows {
			s.HasOpenWindows = true
		}
		isSlowest := s.Slowest == nil || shard.CommittedThrough < s.Slowest.CommittedThrough
		if isSlowest && !inputs[i].Idle() {
			s.Slowest = shard
		}
	}
	s.Progress = Combine(inputs).ofResults(s.Size())
}
