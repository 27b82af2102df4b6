package importspec

// This file answers the command lines of kafka-aggregator.

import (
	"fmt"
	"slices"
	"strings"
)

const convertFirst = "Convert the configuration with `aggrun import`, and save the output as pipelines.yaml. "

// formerCommands are the commands of kafka-aggregator that aggrun does not have, with what to do.
var formerCommands = map[string]string{
	"worker":          convertFirst + "Then start a worker with `aggrun run -f pipelines.yaml`",
	"agents":          convertFirst + "Then list the pipelines with `aggrun list -f pipelines.yaml`",
	"generate-agents": "No code is generated. " + convertFirst + "Then check it with `aggrun vet -f pipelines.yaml`",
}

// keptCommands are those that aggrun has too.
var keptCommands = []string{"init-example", "produce"}

// faustFlags are the flags of Faust that stand before a command, and whether a value follows.
var faustFlags = map[string]bool{"-l": true, "--loglevel": true, "-A": true, "--app": true, "--debug": false, "-q": false, "--quiet": false}

// FormerCommand returns an error with the command to use, if args are a command line of kafka-aggregator.
func FormerCommand(args []string) error {
	i := 0
	for ; i < len(args); i++ {
		flag, _, joined := strings.Cut(args[i], "=")
		valued, ok := faustFlags[flag]
		if !ok {
			break
		}
		if valued && !joined {
			i++
		}
	}
	if i >= len(args) {
		return nil
	}
	name := strings.ReplaceAll(args[i], "_", "-")
	if advice, ok := formerCommands[name]; ok {
		return fmt.Errorf("%s is a command of kafka-aggregator. %s", args[i], advice)
	}
	if i > 0 && slices.Contains(keptCommands, name) {
		return fmt.Errorf("%s is a flag of kafka-aggregator. Remove the flags before the command, and run `aggrun %s`", args[0], name)
	}
	return nil
}
