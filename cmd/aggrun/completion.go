package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
)

func completionCommand(s streams) *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish|powershell",
		Short: "Print a shell completion script",
		Long: `Completion prints a script for your shell. With it, the Tab key completes aggrun's
commands, flags and many of their values.`,
		Example: `  # For this shell (needs bash-completion). Add the line to ~/.bashrc to keep it.
  source <(aggrun completion bash)

  # For all new shells.
  aggrun completion zsh > "${fpath[1]}/_aggrun"
  aggrun completion fish > ~/.config/fish/completions/aggrun.fish
  aggrun completion powershell >> $PROFILE`,
		Args:      atMost(1),
		ValidArgs: []string{"bash", "zsh", "fish", "powershell"},
		RunE: func(c *cobra.Command, args []string) error {
			switch root := c.Root(); strings.Join(args, "") {
			case "bash":
				return root.GenBashCompletionV2(s.out, true)
			case "zsh":
				return root.GenZshCompletion(s.out)
			case "fish":
				return root.GenFishCompletion(s.out, true)
			case "powershell":
				return root.GenPowerShellCompletionWithDesc(s.out)
			}
			return errors.New("completion: specify a shell: bash, zsh, fish or powershell")
		},
	}
}

// asksForCompletions reports whether a command line is the request of a completion script.
func asksForCompletions(args []string) bool {
	if len(args) == 0 {
		return false
	}
	return args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd
}

// completeFlag registers the function that offers the values of a flag, but only if a shell is asking. Cobra keeps these
// functions in a global map from which nothing can be removed, and they keep all options of their command in memory.
// That adds up in the tests, which execute thousands of command lines in one process.
func (s streams) completeFlag(c *cobra.Command, name string, values cobra.CompletionFunc) {
	if s.completing {
		_ = c.RegisterFlagCompletionFunc(name, values) // The flag exists, and this is its only completion.
	}
}
