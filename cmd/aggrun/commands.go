package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// patience bounds how long a cluster may take to answer a request of a command.
const patience = 30 * time.Second

// streams is where a command writes its output, and its environment.
type streams struct {
	out io.Writer // results
	err io.Writer // everything else
	env func(string) (string, bool)

	completing bool // whether the output goes to a shell that asks how to complete a command line
}

// commands returns all commands in the order of help, with their headings.
func commands(s streams) []commandGroup {
	return []commandGroup{
		{"Start here", []*cobra.Command{demoCommand(s), initCommand(s), importCommand(s)}},
		{"Try specs without Kafka", []*cobra.Command{evalCommand(s), testCommand(s)}},
		{"Run pipelines", []*cobra.Command{runCommand(s), vetCommand(s), planCommand(s), backfillCommand(s), resetCommand(s), aclsCommand(s)}},
		{"Monitor pipelines", []*cobra.Command{statusCommand(s), tailCommand(s), auditCommand(s), explainCommand(s)}},
		{"Look things up", []*cobra.Command{listCommand(s), functionsCommand(s), schemaCommand(s), helpCommand(), versionCommand(s)}},
		{"Develop and measure", []*cobra.Command{
			devCommand(s), initExampleCommand(s), produceCommand(s), benchCommand(s), completionCommand(s),
		}},
	}
}

type commandGroup struct {
	title    string
	commands []*cobra.Command
}

// newRoot makes the command aggrun with all its subcommands. It has no flags
// itself: withCommand adds the subcommand to a command line that begins with a
// flag.
func newRoot(s streams) *cobra.Command {
	root := &cobra.Command{
		Use: "aggrun COMMAND [flags]",
		Long: `aggrun turns fast Kafka topics into statistics, such as the mean, maximum or 99th
percentile for every 10 seconds. You describe them in a few lines of YAML.

The exit code is 0 on success, and 1 if a command fails or is interrupted before its
end. It is 2 if audit does not pass, or if explain finds other results than Kafka has.

In flags, durations are written like 500ms or 1d12h, and a time can also be "now".
Dates, and times such as 2026-01-31T06:00, are in the time zone of the window.`,
		Example: `  aggrun demo                     # see how it works
  aggrun help run                 # learn about a command
  aggrun help connections         # set up TLS and authentication
  aggrun -f examples/seed ...     # short for: aggrun run -f examples/seed ...`,
		Args:               cobra.ArbitraryArgs,
		DisableFlagParsing: true,
		SilenceErrors:      true,
		SilenceUsage:       true,
		RunE: func(root *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New("no command was given. Try `aggrun demo` or `aggrun help`")
			}
			return unknownCommand(root, args[0])
		},
		PersistentPreRunE: func(c *cobra.Command, _ []string) error { return flags.FromEnvironment(c.Flags(), s.env) },
	}
	root.SetOut(s.out)
	root.SetErr(s.err)
	root.SetUsageFunc(usage)
	root.SetFlagErrorFunc(flagError)
	for _, group := range commands(s) {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, c := range group.commands {
			c.GroupID = group.title
			c.Flags().SetOutput(s.err)
			c.Flags().SortFlags, c.DisableFlagsInUseLine = false, !c.HasFlags()
			flags.AcceptAliases(c.Flags())
			c.Flags().VisitAll(func(f *pflag.Flag) { s.completeChoice(c, f) })
			if c.Args == nil {
				c.Args, c.ValidArgsFunction = atMost(0), cobra.NoFileCompletions
			}
			if c.Name() == "help" {
				root.SetHelpCommand(c)
			}
			root.AddCommand(c)
		}
	}
	return root
}

func unknownCommand(root *cobra.Command, name string) error {
	var known []string
	meant := name
	for _, c := range root.Commands() {
		known = append(known, c.Name())
		if slices.Contains(c.SuggestFor, name) {
			meant = c.Name()
		}
	}
	return fmt.Errorf("unknown command %s%s; run `aggrun help` to list the commands", name, planner.DidYouMean(meant, known))
}

// atMost allows up to n arguments in addition to the flags.
func atMost(n int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		switch {
		case len(args) <= n:
			return nil
		case c.Flags().Lookup(specFlag) != nil:
			return fmt.Errorf("%s: unexpected argument %q; use -f to pass a spec", c.Name(), args[n])
		}
		return fmt.Errorf("%s: unexpected argument %q; usage: %s", c.Name(), args[n], c.UseLine())
	}
}
