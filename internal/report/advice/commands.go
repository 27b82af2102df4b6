package advice

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Commands builds the aggrun commands that messages recommend for one pipeline. They repeat the flags of the current
// process, so that a pasted command reads the same spec and reaches the same cluster and consumer group.
type Commands struct {
	Brokers  []string // their addresses, for the tools of Kafka
	Pipeline string
	Flags    []string // the arguments that choose the specs, the group and the connections

	topics []string // the values of --topic
}

// ForTopics returns commands whose backfills and audits cover only the sinks of some source topics, or all without any.
func (c Commands) ForTopics(topics []string) Commands {
	c.topics = topics
	return c
}

// Backfill returns the command that computes the windows between two times in RFC 3339. An empty time leaves that end
// of the range open. flags has to include a mode, such as --overwrite or --only-missing.
func (c Commands) Backfill(from, to string, flags ...string) string {
	return shellLine("backfill", c.Flags, c.between(from, to), flags)
}

// Audit returns the command that compares the results between two times with the source. The times are as for Backfill.
func (c Commands) Audit(from, to string, flags ...string) string {
	return shellLine("audit", c.Flags, c.between(from, to), flags)
}

func (c Commands) between(from, to string) []string {
	args := []string{"--only", c.Pipeline}
	for _, topic := range c.topics {
		args = append(args, "--topic", topic)
	}
	return append(args, "--from", cmp.Or(from, "earliest"), "--to", cmp.Or(to, "latest"))
}

// Plan returns the command that checks the pipeline against its cluster. That command always checks all the pipelines
// of the specs, and has no --only.
func (c Commands) Plan() string {
	return shellLine("plan", c.Flags)
}

// Reset returns the command that lets the pipeline start over.
func (c Commands) Reset(flags ...string) string {
	return shellLine("reset", c.Flags, []string{"--pipeline", c.Pipeline}, flags)
}

// ACLs returns the command that lists the permissions of the pipeline. That command does not connect to the cluster, so
// it does not accept the flags of connections.
func (c Commands) ACLs(flags ...string) string {
	var offline []string
	for i, arg := range c.Flags {
		if slices.Contains([]string{"-f", "--exclude", "-t", "--group"}, arg) && i+1 < len(c.Flags) {
			offline = append(offline, arg, c.Flags[i+1])
		}
	}
	return shellLine("acls", offline, []string{"--only", c.Pipeline, "--format", "text"}, flags)
}

// AlterTopic returns the command of Kafka that applies settings of the form NAME=VALUE to a topic.
func (c Commands) AlterTopic(topic string, settings ...string) string {
	return "kafka-configs.sh --bootstrap-server " + strings.Join(c.Brokers, ",") +
		" --alter --entity-type topics --entity-name " + topic + " --add-config " + strings.Join(settings, ",")
}

// ForFile returns the commands of a pipeline in another spec file and group, with the same connections and tags.
func (c Commands) ForFile(pipeline, file, group string) Commands {
	flags := []string{"-f", file}
	for i := 0; i < len(c.Flags); i++ {
		if slices.Contains([]string{"-f", "--exclude", "--group"}, c.Flags[i]) {
			i++ // Skip its value too.
		} else {
			flags = append(flags, c.Flags[i])
		}
	}
	if group != "" {
		flags = append(flags, "--group", group)
	}
	return Commands{Brokers: c.Brokers, Pipeline: pipeline, Flags: flags}
}

// Help returns the command that explains the code of a finding.
func Help(code string) string { return shellLine("help", []string{code}) }

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellLine writes an aggrun command so that a POSIX shell reads the same arguments.
func shellLine(command string, args ...[]string) string {
	words := []string{"aggrun", command}
	for _, word := range slices.Concat(args...) {
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}
