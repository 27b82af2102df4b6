package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/toplevel"
	"github.com/spf13/cobra"
)

// pathFlag matches a flag that takes the paths of specs, and its value if that is in the same word.
var pathFlag = regexp.MustCompile(`^(?:(--spec|--exclude|--base)(=.*)?|(-f)(.*))$`)

var specFile = regexp.MustCompile(`(?i)\.(ya?ml|json|cue)$`)

// withExpandedGlobs repeats a flag such as -f for the paths that follow its value, because that is
// what a shell makes of -f teams/*/pipeline.yaml. Only paths that exist count. If the command has
// arguments of its own, only spec files do: a topic may have the name of a folder.
func withExpandedGlobs(root *cobra.Command, args []string) []string {
	c, _, err := root.Find(args)
	if err != nil || c.Flags().Lookup(specFlag) == nil {
		return args
	}
	hasArguments := strings.Contains(c.Use, " ") && c.ValidArgs == nil
	isPath := func(arg string) bool {
		if c.Name() == "eval" && holdsRecords(arg) {
			return false
		}
		_, err := os.Stat(strings.TrimSuffix(arg, "/..."))
		return err == nil && !strings.HasPrefix(arg, "-") && !slices.Contains(c.ValidArgs, arg) && (!hasArguments || specFile.MatchString(arg))
	}
	var all []string
	flag, awaitsValue := "", false
	for _, arg := range args {
		switch m := pathFlag.FindStringSubmatch(arg); {
		case awaitsValue:
			awaitsValue = false
		case m != nil:
			flag, awaitsValue = m[1]+m[3], m[2]+m[4] == ""
		case flag != "" && isPath(arg):
			all = append(all, flag)
		default:
			flag = ""
		}
		all = append(all, arg)
	}
	return all
}

// holdsRecords reports whether a path is a .json file that is not a spec. A spec is a single object that has pipelines,
// or else has only fields of a spec.
func holdsRecords(path string) bool {
	if !strings.EqualFold(filepath.Ext(path), ".json") {
		return false
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return err == nil && !info.IsDir() // a named pipe can be read only once
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	const mostBytes = 16 << 20
	text, err := io.ReadAll(io.LimitReader(file, mostBytes))
	var fields map[string]json.RawMessage
	if err != nil || json.Unmarshal(textfile.Decode(text), &fields) != nil {
		return true
	}
	for name := range fields {
		if !slices.Contains(toplevel.Names(), name) {
			return fields["pipelines"] == nil
		}
	}
	return false
}
