package stream

import (
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/internal/report/advice"
)

// Stop is an error that a retry does not solve: somebody has to decide. The pipeline ends, and
// nothing is committed that contradicts the error.
type Stop struct {
	Msg string

	topic, detail string // the two parts of Msg, if StopIn has made it
}

func (s *Stop) Error() string { return s.Msg }

// Stopf makes a Stop, with the advice among args.
func Stopf(format string, args ...any) error {
	return advice.Attach(&Stop{Msg: fmt.Sprintf(format, args...)}, advice.In(args...))
}

// StopIn is Stopf for an error about a partition. Its message begins with the topic and the partition.
func StopIn(p Partition, format string, args ...any) error {
	detail := fmt.Sprintf("partition %d: %s", p.ID, fmt.Sprintf(format, args...))
	return advice.Attach(&Stop{Msg: "topic " + p.Topic + ", " + detail, topic: p.Topic, detail: detail}, advice.In(args...))
}

// WithoutTopic returns the text of an error for a sentence that names the topic already. If a wrapper has added to the
// text of a Stop, all of it is kept.
func WithoutTopic(err error, topic string) string {
	if stop, ok := errors.AsType[*Stop](err); ok && stop.topic == topic && err.Error() == stop.Msg {
		return stop.detail
	}
	return err.Error()
}

// StopAt makes a Stop that reads as err does. Its method Cause returns err, which may have a place in a spec.
// errors.As does not find err, since callers take such errors for those of loading a spec.
func StopAt(err error) error { return &stopAt{&Stop{Msg: err.Error()}, err} }

type stopAt struct {
	*Stop
	cause error
}

func (s *stopAt) Unwrap() error { return s.Stop }
func (s *stopAt) Cause() error  { return s.cause }
