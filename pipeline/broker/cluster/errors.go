package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Denied says what was tried when brokers answered with an error. It returns a Stop if they refuse
// the request, since a new membership does not change that.
func Denied(err error, what string) error {
	switch retry.Of(err) {
	case retry.Denied:
		return StopFor(err, "no permission to %s: %s", what, withoutDenialDescription(err))
	case retry.Invalid:
		return StopFor(err, "cannot %s: %v", what, err)
	}
	if errors.Is(err, kerr.InvalidTimestamp) {
		return fmt.Errorf("cannot %s (%w). %s", what, err, TimestampRemedy)
	}
	return fmt.Errorf("cannot %s: %w", what, err)
}

// withoutDenialDescription returns the text of err with only the code of a failed authorization, such as
// TOPIC_AUTHORIZATION_FAILED. Kafka's description of these codes merely repeats them, in some cases twice.
func withoutDenialDescription(err error) string {
	code, ok := errors.AsType[*kerr.Error](err)
	if !ok || !strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED") {
		return err.Error()
	}
	return strings.ReplaceAll(err.Error(), code.Error(), code.Message)
}

// StopFor returns a Stop that an answer of brokers has caused.
func StopFor(answer error, format string, args ...any) error {
	return retry.Because(answer, stream.Stopf(format, args...))
}

// IsUserError reports whether aggrun has found something wrong, and no service's error is the cause.
func IsUserError(err error) bool {
	return (IsStop(err) || errors.As(err, new(*registry.SchemaError))) && retry.Of(err) == retry.Passing
}

// IsStop reports whether a new membership does not help.
func IsStop(err error) bool { return errors.As(err, new(*stream.Stop)) }

// errNoAnswer is the error of a topic or partition that a broker's answer leaves out.
var errNoAnswer = errors.New("no answer from the broker")

// Unanswered returns the errors of topics as long as no answer about them is known.
func Unanswered(topics []string, err error) map[string]error {
	if err == nil {
		err = errNoAnswer
	}
	errs := make(map[string]error, len(topics))
	for _, topic := range topics {
		errs[topic] = err
	}
	return errs
}
