package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/command/reset"
	"github.com/aggrun/aggrun/spec"
)

func resetCommand(s streams) *cobra.Command {
	o := &resetOptions{}
	c := &cobra.Command{
		Use:   "reset",
		Short: "Delete the results and offsets of a pipeline, to start over",
		Long: `Reset lists what belongs to a pipeline: its consumer groups, state topic, sinks,
updates topics, dead-letter topic and registry subjects. It deletes them only if you
confirm at the prompt or pass --yes. The next run then starts from scratch, with the
records that are still in the source topics.

It deletes only what it can prove that this pipeline created on this cluster, and
explains why it keeps the rest, such as a source, a mirrored copy of a sink, a shared
topic, or another program's consumer group. It refuses to run while a worker is
running, or if another pipeline reads the results.

Before it asks for confirmation, it lists the results that cannot be recomputed
because their source records are gone. Afterwards, restart the consumers of the
deleted topics. Subjects are only soft-deleted. If a reset fails partway, run it again.

Read the list, because reset cannot know everything. It can mistake the copy of a sink
for the original if a transactional mirror wrote it under the same name. It does not look
for the sinks of earlier specs or of trial backfills. If one of the topics that feed a
sink was deleted, recreated or removed from the spec, its share of the results is lost.
Reset cannot warn of that once the offsets have expired, or for sessions, spans and
pipelines that are sharded by partition.

Reset reads the topics first, which can take 10 minutes. It needs Read, Describe and
Delete on them, and DescribeConfigs on empty topics and the state topic. It needs Describe
and Delete on the consumer groups, and misses those that it may not describe. To tell what
would be lost, it also needs Read, Describe and DescribeConfigs on the sources, and their
registry if the event time is in a field.

Reset never connects to the database of an export. It prints the statements that
delete the exported rows, which you should run before the pipeline starts again.`,
		Example: `  # Start over, or clean up after a pipeline that is retired.
  aggrun reset -f examples/seed --brokers localhost:9092 --sink-registry http://localhost:28081`,
		RunE: func(c *cobra.Command, _ []string) error { return o.run(c.Context(), s) },
	}
	fs := c.Flags()
	o.specs.bind(fs)
	fs.StringSliceVar(&o.only, "pipeline", nil, "reset the pipelines `NAME,...`; required if the specs have several")
	fs.BoolVarP(&o.yes, "yes", "y", false, "delete without asking for confirmation")
	fs.BoolVar(&o.keepSubjects, "keep-subjects", false, "keep the registry subjects; use this if another "+
		"cluster shares the registry")
	o.group.bind(fs, "the group `NAME` that the workers use, as in the run command")
	o.bindLog(fs, "warn")
	o.BindAddresses(fs, spec.SourceRegistry, spec.SinkRegistry)
	o.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry)
	s.completeFlag(c, "pipeline", o.completePipelines)
	return c
}

// resetOptions are the flags of reset.
type resetOptions struct {
	inspection
	only []string
	yes  bool

	keepSubjects bool
}

func (o *resetOptions) run(ctx context.Context, s streams) error {
	loaded, all, err := o.load()
	if err != nil {
		return err
	}
	if len(o.only) == 0 && (len(all) > 1 || flags.OnCommandLine(o.flags.Lookup("pipeline"))) { // a script's variable may be empty
		return fmt.Errorf("reset: name the pipelines to reset with --pipeline; the specs define %s", words.List(planNames(all), 10))
	}
	plans, err := only(all, o.only)
	if err != nil {
		return err
	}
	cfg, err := o.config(loaded, s)
	if err != nil {
		return err
	}
	cfg.Writers = all
	return reset.Run(ctx, cfg, plans, func(list *reset.List) error { return o.apply(ctx, s, strings.Join(cfg.Brokers, ","), list) })
}

// apply prints a list, and deletes what it names if that is confirmed.
func (o *resetOptions) apply(ctx context.Context, s streams, brokers string, list *reset.List) error {
	if o.keepSubjects {
		list.KeepSubjects()
	}
	doomed := list.Doomed()
	if err := printItems(s.out, list.Items); err != nil {
		return err
	}
	for _, warning := range list.Warnings() {
		fmt.Fprintln(s.err, "warning:", words.Line(warning))
	}
	for _, note := range list.Notes() {
		fmt.Fprintln(s.err, "note:", words.Line(note))
	}
	for _, cleanup := range list.Cleanups() {
		fmt.Fprintln(s.err, "note:", words.Line(cleanup.Note))
		for _, statement := range cleanup.Statements {
			fmt.Fprintln(s.err, "   ", statement)
		}
	}
	what := fmt.Sprintf("%s on %s", words.Count(len(doomed), "item"), brokers)
	switch {
	case len(doomed) == 0:
		fmt.Fprintf(s.err, "nothing to delete on %s\n", brokers)
		return nil
	case o.yes:
	case !isInteractive(s):
		fmt.Fprintf(s.err, "nothing was deleted; add --yes to delete %s\n", what)
		return nil
	case !confirms(ctx, os.Stdin, s.err, "Delete "+what+"? This cannot be undone."):
		fmt.Fprintln(s.err, "nothing was deleted")
		return errPrinted
	}
	if err := list.Delete(ctx); err != nil {
		return err
	}
	kept := len(list.Items) - len(doomed)
	fmt.Fprintf(s.err, "deleted %s%s\n", what, textIf(kept > 0, fmt.Sprintf(", and kept %d", kept)))
	if slices.ContainsFunc(doomed, func(i *reset.Item) bool { return !i.Plan.Spec.Sink.Create }) {
		fmt.Fprintln(s.err, "note: sink.create is false, so recreate the topics before the next run")
	}
	return nil
}

func printItems(w io.Writer, items []*reset.Item) error {
	if len(items) == 0 {
		return nil
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "PIPELINE\tKIND\tNAME\tACTION")
	for _, i := range items {
		action := "delete" + textIf(i.Records > 0, ", with "+words.Count(i.Records, "record")) + textIf(len(i.Readers) > 0, "; read by "+words.List(i.Readers, 3))
		if i.Kept != "" {
			action = "keep: " + i.Kept
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", i.Plan.Spec.Name, i.Kind, i.Name, words.Line(action))
	}
	return t.Flush()
}

// isInteractive reports whether somebody sees the list and the question, and can answer.
func isInteractive(s streams) bool {
	isTerminal := func(stream any) bool {
		file, ok := stream.(*os.File)
		return ok && term.IsTerminal(int(file.Fd()))
	}
	return isTerminal(os.Stdin) && isTerminal(s.out) && isTerminal(s.err)
}

// confirms asks a question. Only yes, with its line break, is consent.
func confirms(ctx context.Context, in io.Reader, out io.Writer, question string) bool {
	fmt.Fprintf(out, "\n%s [y/N] ", question)
	answer := make(chan bool, 1)
	go func() { // Ctrl-C does not end the read
		line, err := bufio.NewReader(in).ReadString('\n')
		answer <- err == nil && slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
	}()
	select {
	case yes := <-answer:
		return yes
	case <-ctx.Done():
		return false
	}
}
