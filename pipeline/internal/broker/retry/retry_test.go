package retry

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"
)

func TestOf(t *testing.T) {
	for err, want := range map[error]*Kind{
		io.EOF:                       Passing,
		kerr.ThrottlingQuotaExceeded: Passing,
		&kadm.AuthError{Err: kerr.TopicAuthorizationFailed}:  Denied,
		Because(kerr.OffsetOutOfRange, errors.New("gone")):   Gone,
		&sr.ResponseError{StatusCode: 422, ErrorCode: 42205}: Busy,
		&sr.ResponseError{StatusCode: 422, ErrorCode: 42201}: Invalid,
		&sr.ResponseError{StatusCode: 503}:                   Passing,
	} {
		if got := Of(fmt.Errorf("wrapped: %w", err)); got != want {
			t.Errorf("%#v: %s, want %s", err, got.Meaning, want.Meaning)
		}
	}
}

// No error that Kafka calls retriable keeps a pipeline from trying again.
func TestRetriableErrorsAreTriedAgain(t *testing.T) {
	for _, k := range table {
		if (k.Starting != Again || k.Running != Again) && slices.ContainsFunc(k.brokers, func(e *kerr.Error) bool { return e.Retriable }) {
			t.Errorf("%q has a retriable error", k.Meaning)
		}
	}
}
