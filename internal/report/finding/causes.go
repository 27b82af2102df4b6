package finding

import (
	"errors"

	"github.com/aggrun/aggrun/spec"
)

// Causes returns the separate errors that err consists of, so that each can be reported on a line of its own. An error
// in a spec keeps its position, but loses the excerpt of the file.
func Causes(err error) (causes []error) {
	var inSpecs spec.Errors
	switch joined, ok := err.(interface{ Unwrap() []error }); {
	case ok:
		for _, e := range joined.Unwrap() {
			causes = append(causes, Causes(e)...)
		}
	case errors.As(err, &inSpecs):
		for _, e := range inSpecs {
			causes = append(causes, spec.Error{Pos: e.Pos, Path: e.Path, Msg: e.Msg})
		}
	case err != nil:
		causes = append(causes, err)
	}
	return causes
}
