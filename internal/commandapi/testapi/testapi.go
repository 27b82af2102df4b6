// Package testapi defines the options and results of `aggrun test`, which pipeline/command/spectest implements.
package testapi

import (
	"regexp"

	"github.com/aggrun/aggrun/spec"
)

// TestOptions are the flags of aggrun test.
type TestOptions struct {
	Schemas string         // a folder with the schemas of topics; "": none
	Run     *regexp.Regexp // selects tests by name; nil: all
	Update  bool           // write the files of results, instead of comparing with them
}

// TestResult is the outcome of one test.
type TestResult struct {
	Name     string
	Failures []spec.Error // none if it passed
	Updated  string       // the file of results, if it was changed
}
