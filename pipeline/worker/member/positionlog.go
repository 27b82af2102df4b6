package member

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/startup/openwindows"
	"github.com/aggrun/aggrun/spec"
)

// This file logs what is special about the positions at which newly assigned partitions continue. It decides nothing.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows which
// end by then are final. The log calls that time closed_through.
// A takeover continues the work of another version of the spec, or continues after the results in a sink. A
// rollup is a further window size. All times are event times in ns, and stream.None means that there is none.

// logPositions logs the positions of each window size in turn. Plan.Sizes and Position.Sizes have the same order: the
// spec's own window size, and then its rollups.
func (p *Pipeline) logPositions(positions []checkpoint.Position) {
	for size, sizePlan := range p.Plan.Sizes() {
		sizePositions := make([]checkpoint.Position, len(positions))
		for i := range positions {
			sizePositions[i] = *positions[i].Sizes()[size]
		}
		p.logTakeover(sizePlan, sizePositions)
		p.logResumeFromSink(sizePlan, sizePositions)
		p.warnOfGaps(sizePositions)
		p.warnOfPartialSessions(sizePlan, sizePositions)
		p.logAddedRollup(sizePlan, sizePositions)
	}
}

// takenOver returns one position for each shard that is taken over. It leaves out shards whose results retention has
// removed from the sink, since the start has already logged where those begin.
func (p *Pipeline) takenOver(plan *planner.Plan, positions []checkpoint.Position) (found []checkpoint.Position) {
	seen := map[string]bool{} // by shard
	for _, pos := range positions {
		shard := plan.Shard(pos.Partition)
		if pos.Takeover != nil && !seen[shard] && !p.Expired[plan.Sink(pos.Topic)] {
			seen[shard] = true
			found = append(found, pos)
		}
	}
	return found
}

// shardTimes has a committed-through time for each of some shards, which share one line of the log.
type shardTimes map[string]int64

// latest returns the shard with the latest time, which the line gives as an example. There has to be a shard.
func (s shardTimes) latest() (shard string, committedThrough int64) {
	shard = slices.MaxFunc(slices.Sorted(maps.Keys(s)), func(a, b string) int { return cmp.Compare(s[a], s[b]) })
	return shard, s[shard]
}

// logTakeover logs what has changed, with one line for all shards that have the same changes. plan and positions are
// those of one window size.
func (p *Pipeline) logTakeover(plan *planner.Plan, positions []checkpoint.Position) {
	byChanges := map[string][]checkpoint.Position{}
	for _, pos := range p.takenOver(plan, positions) {
		if len(pos.Takeover.Changed) > 0 {
			key := fmt.Sprint(pos.Takeover.Changed)
			byChanges[key] = append(byChanges[key], pos)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byChanges)) {
		shards := shardTimes{}
		for _, pos := range byChanges[key] {
			shards[plan.Shard(pos.Partition)] = pos.Takeover.CommittedThrough
		}
		shard, committedThrough := shards.latest()
		first := byChanges[key][0]
		changed := checkpoint.NameChanges(&plan.Spec, first.StoredFingerprint(), first.Takeover.Changed)
		attrs := []any{
			"shard", shard, "differs_in", changed, "closed_through", cluster.Moment(committedThrough),
			"affected", len(shards),
		}
		if committedThrough != stream.None {
			command := p.Commands.Backfill("earliest", cluster.Moment(committedThrough), "--overwrite")
			attrs = append(attrs, "advice", "Earlier windows keep their results. To recompute them, run `"+command+"`. "+
				"Add --withdraw if the change leaves some groups without a result, since their old results would stay.")
		}
		p.Problems.Info("This worker is taking over from another version of the pipeline, which differs in "+
			checkpoint.ListChanges(changed)+".", attrs...)
		if first.AdmitsMoreGroups() {
			p.Problems.Info("The limit max_groups has risen from 10,000, its default up to release 0.4.0, to 1,000,000. " +
				"If the old limit was never reached, this changes no result and needs no backfill. Otherwise the " +
				"rejected records now count if they are read again for an open window or a revision, " +
				"so do not resend them from the dead-letter topic.")
		}
	}
}

// logResumeFromSink logs one line for the shards that have no commits, and continue after the results in their sinks.
func (p *Pipeline) logResumeFromSink(plan *planner.Plan, positions []checkpoint.Position) {
	shards := shardTimes{}
	bySink := map[string]int64{}
	for _, pos := range p.takenOver(plan, positions) {
		if len(pos.Takeover.Changed) == 0 {
			shards[plan.Shard(pos.Partition)] = pos.Takeover.CommittedThrough
			bySink[plan.Sink(pos.Topic)] = pos.Takeover.CommittedThrough
		}
	}
	if len(shards) == 0 {
		return
	}
	shard, committedThrough := shards.latest()
	p.Problems.Info(fmt.Sprintf("The pipeline is beginning after the last result in the %s %s.",
		words.Noun(len(bySink), "sink"), words.List(slices.Sorted(maps.Keys(bySink)), 3)),
		"sink", shard, "closed_through", cluster.Moment(committedThrough))
	p.warnOfLaggingShards(bySink)
}

// incompleteThroughByShard returns the time up to which windows may lack records after a takeover, because retention
// has removed those records. Only session windows have such a time, and shards without one are left out.
func incompleteThroughByShard(plan *planner.Plan, positions []checkpoint.Position) map[string]int64 {
	byShard := map[string]int64{}
	for _, pos := range positions {
		if pos.Takeover != nil && pos.Takeover.Lacking != stream.None {
			shard := plan.Shard(pos.Partition)
			byShard[shard] = max(byShard[shard], pos.Takeover.Lacking)
		}
	}
	return byShard
}

// warnOfGaps warns of records that are not read. The positions are those of one window size.
func (p *Pipeline) warnOfGaps(positions []checkpoint.Position) {
	var expected, lost []finding.Finding
	for _, pos := range positions {
		partition := fmt.Sprint("partition ", pos.ID)
		// The spec now takes the event time from elsewhere, and the log is too long to be read again from its start.
		if pos.Takeover != nil && pos.Takeover.ByTimestamps {
			expected = append(expected, finding.Problem(finding.WindowsPartial,
				"The time setting has changed, and reading topic %s again from its start would exceed "+
					"max_replay. The records of the open windows are looked up by their timestamps instead, which misses "+
					"earlier records whose event time is more than max_future ahead of their Kafka timestamp.", pos.Topic).
				Titled("Open windows may lack records after a change of the time setting").On(pos.Topic).In(partition).
				Do("If the topic has such records, backfill these windows after they have closed.").
				With("topic", pos.Topic, "partition", pos.ID))
		}
		// Unread counts the records that a partition without a commit skips, because all of them would be late.
		if pos.Unread > 0 {
			expected = append(expected, finding.Problem(finding.RecordsMissing,
				"Partition %d of topic %s is new to this pipeline, and has %s for windows that are already "+
					"written. That is more than max_replay, so the partition is read from the first open window on.",
				pos.ID, pos.Topic, words.Plural(pos.Unread, "record")).
				Titled("The old records of a new partition are skipped").On(pos.Topic).In(partition).
				Do("To include the skipped records in the results, run the backfill command.").
				Run(p.Commands.Backfill("earliest", "latest", "--overwrite")).
				With("topic", pos.Topic, "partition", pos.ID, "records_not_read", pos.Unread))
		}
		if pos.Anew {
			lost = append(lost, finding.Problem(finding.TopicDeleted,
				"Topic %s was deleted and recreated, and is now read from its first record. Records of the old "+
					"topic that were in open windows are lost.", pos.Topic).
				Titled("A source topic was recreated").On(pos.Topic).Do("If this was not intended, find out who deleted the topic."))
		}
	}
	p.Problems.Mention(expected...)
	p.Problems.Observe(lost...)
}

// warnOfPartialSessions warns of sessions that are written although they may lack records. Other kinds of windows are
// skipped in that case, and logCosts names them.
func (p *Pipeline) warnOfPartialSessions(plan *planner.Plan, positions []checkpoint.Position) {
	var expected, lost []finding.Finding
	unreadThrough := map[string]int64{} // by shard
	for _, pos := range positions {
		if pos.Takeover != nil && pos.Takeover.OtherSessions {
			at := cluster.Moment(pos.Takeover.CommittedThrough)
			// This finding has no subject, so one stands for all partitions.
			expected = append(expected, finding.Problem(finding.SessionsChanged,
				"Some sessions were open when the spec changed, and the new version may split them differently. "+
					"Any part that now ends before the takeover is not written.").
				With("closed_through", at))
		}
		if pos.Incomplete != stream.None && plan.Spec.Window.Kind() == spec.KindSessions {
			shard := plan.Shard(pos.Partition)
			unreadThrough[shard] = max(unreadThrough[shard], pos.Incomplete)
		}
	}
	for _, shard := range slices.Sorted(maps.Keys(unreadThrough)) {
		at := cluster.Moment(unreadThrough[shard])
		expected = append(expected, finding.Problem(finding.WindowsPartial,
			"Records up to %s may be missing from the sessions of %s, because earlier records are not read. A "+
				"session that was already in progress begins with the first record that is read. The results of these "+
				"sessions will carry the warning windows-partial.", at, shard).
			Titled("The first sessions may be incomplete").In(shard).With("shard", shard, "not_read_through", at))
	}
	removedThrough := incompleteThroughByShard(plan, positions)
	for _, shard := range slices.Sorted(maps.Keys(removedThrough)) {
		at := cluster.Moment(removedThrough[shard])
		lost = append(lost, finding.Problem(finding.RecordsMissing,
			"Retention has removed records of sessions that are not written yet. The sessions of %s that end by "+
				"%s are computed from the remaining records, and may be incomplete.", shard, at).
			In(shard).Do("Raise the retention of the source topics so that this does not happen again.").
			With("shard", shard, "of_windows_that_end_to", at))
	}
	p.Problems.Mention(expected...)
	p.Problems.Observe(lost...)
}

// hasPartialSessions reports whether some sessions begin at one of the positions without their earlier records.
func hasPartialSessions(plan *planner.Plan, positions []checkpoint.Position) bool {
	isIncomplete := func(pos checkpoint.Position) bool { return pos.Incomplete != stream.None }
	return plan.Spec.Window.Kind() == spec.KindSessions && slices.ContainsFunc(positions, isIncomplete)
}

// logAddedRollup logs one line for the shards that begin a rollup which their commits do not have yet. Each begins at
// the latest committed-through time among its positions. plan and positions are those of one window size.
func (p *Pipeline) logAddedRollup(plan *planner.Plan, positions []checkpoint.Position) {
	committedThrough := shardTimes{}
	for _, pos := range positions {
		if !pos.Added { // The partition's commit already has this window size.
			continue
		}
		shard := plan.Shard(pos.Partition)
		if latest, ok := committedThrough[shard]; !ok || pos.Checkpoint.CommittedThrough > latest {
			committedThrough[shard] = pos.Checkpoint.CommittedThrough
		}
	}
	if len(committedThrough) == 0 {
		return
	}
	shard, latest := committedThrough.latest()
	from := "the first record"
	var backfill []any
	if latest != stream.None {
		from = cluster.Moment(latest)
		command := p.Commands.Backfill("earliest", from, "--only-missing")
		backfill = []any{"advice", "To compute its earlier windows, run `" + command + "`."}
	}
	size := plan.Spec.Window.Length()
	attrs := []any{"size", size, "shard", shard, "windows_from", from, "affected", len(committedThrough)}
	p.Problems.Info(fmt.Sprintf("The new %s rollup begins at %s.", size, from), append(attrs, backfill...)...)
}

// logCosts reports what becomes of the open windows, such as which of them are skipped. Only missing records are an
// active problem. The other costs follow from a change of the spec, and aggrun plan has announced them.
func (p *Pipeline) logCosts(start openwindows.Start) {
	var expected, lost, warned []finding.Finding
	for _, c := range openwindows.Of(p.Plan, start) {
		message := c.Message()
		if c.Code == "" && len(c.Sinks) == 0 {
			p.Problems.Info(message)
			continue
		}
		if c.Code == "" {
			p.Problems.InfoUnder("This worker has taken over the open windows of "+words.List(c.Sinks, 3), message, "sinks", words.Few(c.Sinks))
			continue
		}
		f := finding.New(c.Code, "%s", message).With("sinks", words.Few(c.Sinks))
		f.Severity = c.Severity
		switch {
		case c.Code == finding.WindowsPartial && hasPartialSessions(p.Plan, start.Positions):
			// warnOfPartialSessions has named this warning.
		case c.NamesWarning && c.Severity == finding.Note:
			// The title of the code is that of a problem which is happening now. Each window size gets its own line.
			warned = append(warned, f.Titled("Some windows will carry the warning "+string(c.Code)).Itemize())
		case c.Code == finding.RecordsMissing || c.Code == finding.RepeatsMissed:
			lost = append(lost, f)
		default:
			expected = append(expected, f)
		}
	}
	p.Problems.Mention(expected...)
	p.Problems.Observe(lost...)
	p.Problems.Mention(warned...)
}
