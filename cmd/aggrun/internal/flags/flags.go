// Package flags extends pflag with the features that aggrun's commands share. A flag can be listed under a heading in
// the help (flags.go), take its value from an environment variable (environment.go), and have an alias such as
// --bootstrap-server for --brokers (aliases.go). There are also flag types for numbers within a range, for durations in
// the syntax of a spec (values.go), and for points in time (when.go).
package flags

import "github.com/spf13/pflag"

// heading is the annotation with the heading of a flag in help.
const heading = "heading"

// Under declares flags that help shows together under a title. Flags with the same
// title may be declared in several places.
func Under(title string, fs *pflag.FlagSet, bind func(*pflag.FlagSet)) {
	group := pflag.NewFlagSet(title, pflag.ContinueOnError)
	group.SortFlags = false
	bind(group)
	group.VisitAll(func(f *pflag.Flag) { _ = group.SetAnnotation(f.Name, heading, []string{title}) }) // the flag exists
	fs.AddFlagSet(group)
}

// Heading returns the title under which help shows a flag.
func Heading(f *pflag.Flag) string {
	if titles := f.Annotations[heading]; len(titles) > 0 {
		return titles[0]
	}
	return "Flags"
}

// WithShorthand declares one flag, and gives it a letter.
func WithShorthand(fs *pflag.FlagSet, letter string, bind func(*pflag.FlagSet)) {
	one := pflag.NewFlagSet("", pflag.ContinueOnError)
	bind(one)
	one.VisitAll(func(f *pflag.Flag) { f.Shorthand = letter })
	fs.AddFlagSet(one)
}
