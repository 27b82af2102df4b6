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
