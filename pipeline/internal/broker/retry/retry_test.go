package retry

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"
)

var update = flag.Bool("update", false, "write the table into docs/reference/failures.md")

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

func TestDocumentHasTheTable(t *testing.T) {
	const path, head = "../../../../docs/reference/failures.md", "| Meaning | Broker errors | Registry errors | At startup | While running |\n"
	want := head + "|---|---|---|---|---|\n"
	for _, k := range table {
		var brokers, registries []string
		for _, e := range k.brokers {
			brokers = append(brokers, "`"+e.Message+"`")
		}
		for _, n := range slices.Concat(k.statuses, k.codes) {
			registries = append(registries, strconv.Itoa(n))
		}
		want += fmt.Sprintf("| %s | %s | %s | %s | %s |\n", k.Meaning, strings.Join(brokers, ", "), strings.Join(registries, ", "), k.Starting, k.Running)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile(regexp.QuoteMeta(head) + `(\|.*\n)*`)
	if *update {
		text = rows.ReplaceAllLiteral(text, []byte(want))
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if string(rows.Find(text)) != want {
		t.Errorf("%s has another table: run go test ./pipeline/internal/broker/retry -update", path)
	}
}
