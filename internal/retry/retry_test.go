package retry

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/internal/report/words"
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

// The manual lists the errors after which a pipeline does more than retry.
func TestManualHasTheTable(t *testing.T) {
	const page = "../../docs/operations/recovery.md"
	verbs := map[Action]string{Again: "retries", Wait: "waits for you", Stop: "stops"}
	var want strings.Builder
	want.WriteString("| Error | A starting pipeline | A running pipeline |\n|---|---|---|\n")
	for _, k := range table {
		if k.Starting != Again || k.Running != Again {
			fmt.Fprintf(&want, "| %s | %s | %s |\n", words.Capital(k.Meaning), verbs[k.Starting], verbs[k.Running])
		}
	}
	want.WriteString("\n")

	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), want.String()) {
		t.Errorf("%s must have this table:\n%s", page, &want)
	}
}
