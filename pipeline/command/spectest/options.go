package spectest

import (
	"regexp"

	"github.com/aggrun/aggrun/spec"
)

// Options are the flags of aggrun test.
type Options struct {
	Schemas string         // a folder with the schemas of topics; "": none
	Run     *regexp.Regexp // selects tests by name; nil: all
	Update  bool           // write the files of results, instead of comparing with them
}

// Result is the outcome of one test.
type Result struct {
	Name     string
	Failures []spec.Error // none if it passed
	Updated  string       // the file of results, if it was changed
}
