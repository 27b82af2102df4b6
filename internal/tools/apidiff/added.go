package main

// This file compares the new exported names with the list of those that are intended.

import (
	"fmt"
	"slices"
	"strings"
)

// checkAdded reports each new name that a list lacks, and each entry of the list that is not a new name. The list is the
// text of a file with one name on each line, in which # begins a comment.
func checkAdded(added []string, file, list string) (problems []string) {
	listed := map[string]bool{}
	for i, line := range strings.Split(list, "\n") {
		name, _, _ := strings.Cut(line, "#")
		name = strings.TrimSpace(name)
		switch {
		case name == "":
			continue
		case listed[name]:
			problems = append(problems, fmt.Sprintf("%s:%d: %s is listed twice. Remove the line.", file, i+1, name))
		case !slices.Contains(added, name):
			problems = append(problems, fmt.Sprintf("%s:%d: %s is already released, or does not exist. Remove the line.", file, i+1, name))
		}
		listed[name] = true
	}

	unlisted := slices.DeleteFunc(slices.Clone(added), func(name string) bool { return listed[name] })
	if len(unlisted) > 0 {
		problems = append(problems, fmt.Sprintf("These exported names are new, and all later releases would have to keep them. "+
			"Put them out of reach of other programs, or list them in %s:\n%s", file, strings.Join(unlisted, "\n")))
	}
	return problems
}
