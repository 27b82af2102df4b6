package flags

import (
	"fmt"

	"github.com/spf13/pflag"
)

// environment is the annotation of a flag that lists the variables that can replace
// it.
const environment = "environment"

// setByEnvironment annotates a flag that one of its variables has set.
const setByEnvironment = "set by the environment"

// OrEnvironment lists the variables that can replace a flag. The first one that is
// set and not empty counts. Flags override the environment, which overrides specs.
func OrEnvironment(fs *pflag.FlagSet, flag string, variables ...string) {
	if err := fs.SetAnnotation(flag, environment, variables); err != nil {
		panic(err) // no such flag
	}
}

// FromEnvironment sets the flags that are missing on the command line.
func FromEnvironment(fs *pflag.FlagSet, env func(string) (string, bool)) error {
	var failed error
	fs.VisitAll(func(f *pflag.Flag) {
		if f.Changed || failed != nil {
			return
		}
		for _, name := range f.Annotations[environment] {
			value, ok := env(name)
			if !ok || value == "" {
				continue
			}
			if err := fs.Set(f.Name, value); err != nil {
				failed = fmt.Errorf("%s in the environment: %w", name, err)
			}
			f.Annotations[setByEnvironment] = []string{name}
			return
		}
	})
	return failed
}

// Variables returns the variables that can replace a flag.
func Variables(f *pflag.Flag) []string { return f.Annotations[environment] }

// OnCommandLine reports whether a flag was typed, rather than left out or set by a variable.
func OnCommandLine(f *pflag.Flag) bool { return f.Changed && f.Annotations[setByEnvironment] == nil }
