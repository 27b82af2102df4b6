package stream

import (
	"fmt"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Stop is an error that a retry does not solve: somebody has to decide. The pipeline ends, and
// nothing is committed that contradicts the error.
type Stop struct{ Msg string }

func (s *Stop) Error() string { return s.Msg }

// Stopf makes a Stop, with the advice among args.
func Stopf(format string, args ...any) error {
	return advice.Attach(&Stop{fmt.Sprintf(format, args...)}, advice.In(args...))
}

// StopAt makes a Stop that reads as err does. Its method Cause returns err, which may have a place in a spec.
// errors.As does not find err, since callers take such errors for those of loading a spec.
func StopAt(err error) error { return &stopAt{&Stop{err.Error()}, err} }

type stopAt struct {
	*Stop
	cause error
}

func (s *stopAt) Unwrap() error { return s.Stop }
func (s *stopAt) Cause() error  { return s.cause }
