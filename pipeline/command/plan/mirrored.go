package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
)

// This file finds sources that a replicator copies from another cluster. Their partitions pause for
// minutes when one of its workers dies, and the default idle does not wait that long.
//
// No topic says that it is a copy. But some replicators mark each record, and MirrorMaker 2 keeps topics
// that are named after the cluster that it copies from, its alias, and puts the alias before the names of
// its copies. With IdentityReplicationPolicy it does not, and then any topic may be a copy.

// mirroring is why a topic is taken for a copy.
type mirroring struct {
	evidence string // "": it is not
	certain  bool
}

// provenanceHeaders names the replicators that put a header on each record, by that header.
var provenanceHeaders = map[string]string{
	"__replicator_id":              "Confluent Replicator",
	"__mskmr":                      "MSK Replicator",
	"redpanda-migrator-provenance": "Redpanda Migrator",
}

// The topics of MirrorMaker 2. The first group is an alias. replication.policy.separator can replace dots.
var (
	// Only a cluster that receives copies has these.
	checkpointsTopic = regexp.MustCompile(`^(.+?)[._-]+checkpoints[._-]+internal$`)
	// The workers keep these in both clusters, since heartbeats also flow the other way.
	workersTopic = regexp.MustCompile(`^mm2-(?:configs|offsets|status|offset-syncs)[._-]+(.+?)[._-]+internal$`)
)

// mirrors is what the names of a cluster's topics show of MirrorMaker 2.
type mirrors struct {
	prefixes map[string]string // of copies, each with a topic that shows it
	identity string            // a topic that shows that copies arrive under their own names
}

func findMirrors(listed kadm.TopicDetails) mirrors {
	m, names := mirrors{prefixes: map[string]string{}}, listed.Names()
	aliases, receives := map[string]string{}, map[string]bool{}
	for _, name := range slices.Backward(names) {
		if found := workersTopic.FindStringSubmatch(name); found != nil && !receives[found[1]] {
			aliases[found[1]] = name
		} else if found := checkpointsTopic.FindStringSubmatch(name); found != nil {
			aliases[found[1]], receives[found[1]] = name, true
		}
	}
	for _, alias := range sortedKeys(aliases) {
		shows := aliases[alias]
		prefix := alias + separatorOf(shows)
		m.prefixes[prefix] = shows
		// Heartbeats get the prefix under either policy.
		renames := slices.ContainsFunc(names, func(name string) bool {
			return strings.HasPrefix(name, prefix) && !strings.HasSuffix(name, "heartbeats") && !strings.HasSuffix(name, "internal")
		})
		if !renames && (receives[alias] || listed.Has(prefix+"heartbeats")) {
			m.identity = shows
		}
	}
	for _, name := range names {
		// Any application may have a topic app.heartbeats, but MirrorMaker's comes with its own heartbeats.
		if prefix, ok := strings.CutSuffix(name, ".heartbeats"); ok && listed.Has("heartbeats") && m.prefixes[prefix+"."] == "" {
			m.prefixes[prefix+"."] = name
		}
	}
	return m
}

// separatorOf returns what stands between the parts of the name of an internal topic.
func separatorOf(internal string) string {
	name := strings.TrimSuffix(internal, "internal")
	return name[len(strings.TrimRight(name, "._-")):]
}

// of says whether a topic is a copy. tail may be nil.
func (m mirrors) of(topic string, tail *cluster.Tail) mirroring {
	if tail != nil {
		for _, r := range tail.Records {
			for _, h := range r.Headers {
				if by := provenanceHeaders[h.Key]; by != "" {
					return mirroring{fmt.Sprintf("records have the header %s of %s", h.Key, by), true}
				}
			}
		}
	}
	for _, prefix := range sortedKeys(m.prefixes) {
		if strings.HasPrefix(topic, prefix) {
			return mirroring{"the cluster has MirrorMaker's topic " + m.prefixes[prefix], true}
		}
	}
	if m.identity != "" {
		return mirroring{"the cluster has MirrorMaker's topic " + m.identity + ", and its copies keep their names", false}
	}
	return mirroring{}
}

// mirroredSources warns of copies among the topics, unless the spec has chosen its idle.
func (v *version) mirroredSources() []finding.Finding {
	// The results of a pipeline are no copy, whatever their topic is called.
	copies := slices.DeleteFunc(slices.Clone(v.topics), func(t *topic) bool { return t.mirrored.evidence == "" || v.isResult(t.name) })
	if len(copies) == 0 || v.hasSetting("idle") {
		return nil
	}
	verb, otherwise := "may be", ". If not, write "+v.Spec.Advise(advice.Set("idle", words.Duration(v.Spec.Idle))).String()
	if certain := slices.DeleteFunc(slices.Clone(copies), func(t *topic) bool { return !t.mirrored.certain }); len(certain) > 0 {
		copies, verb, otherwise = certain, "is", ""
	}
	subject := copies[0].name
	if len(copies) > 1 {
		subject += ", like " + words.Count(len(copies)-1, "more topic") + ","
	}
	f := finding.New(finding.SourceMirrored, "Topic %s %s mirrored from another cluster: %s. "+
		"When a worker of the replicator dies, partitions pause for minutes. After the default idle timeout of %s, "+
		"windows are written without their records. For a mirrored source, write %s%s.",
		subject, verb, copies[0].mirrored.evidence, words.Duration(v.Spec.Idle), v.Spec.Advise(advice.Set("idle", "15m")), otherwise)
	return []finding.Finding{f.At(v.Spec, topicsPath(v.Spec.Sources[copies[0].source]))}
}

func (v *version) isResult(topic string) bool {
	for _, p := range v.writers {
		if p.Writes(topic) {
			return true
		}
	}
	return false
}
