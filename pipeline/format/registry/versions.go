package registry

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/format"
)

// mostVersions limits the versions of a subject that are read: each is a request.
const mostVersions = 100

// These are the questions about a subject that an inquiry asks only once.
type (
	versionsOf struct {
		registry *Client
		subject  string
	}
	versionOf struct {
		registry *Client
		subject  string
		number   int
	}
)

// stored is a version of a subject. It is zero if there is no such version.
type stored struct {
	schema *format.Schema
	id     int32
	number int
	// hasOwnID says that id stands for schema in the context of the client (contexts.go).
	hasOwnID bool
	// isOfExistingSink says that a start has asked for the version, and has found the topic too.
	isOfExistingSink bool
}

// version returns the version of a subject that has a number, or the latest one.
func (r *Client) version(ctx context.Context, subject string, number int) (stored, error) {
	return inquiry.Once(ctx, versionOf{r, subject, number}, func(ctx context.Context) (v stored, err error) {
		err = r.ask(ctx, func() error {
			s, err := r.client.SchemaByVersion(ctx, subject, number)
			if isNotFound(err) || number != latestVersion && hasStatus(err, http.StatusNotFound) {
				return nil
			}
			if err != nil {
				return err
			}
			v = stored{id: int32(s.ID), number: s.Version, isOfExistingSink: inquiry.IsOfExistingSink(ctx)}
			v.schema, err = parse(ctx, s.Schema, r.follow)
			v.hasOwnID = v.schema != nil && r.isInOwnContext(s.Subject)
			return err
		})
		return v, err
	})
}

// knownLatest returns the latest version of a subject if the current inquiry has asked for it.
func (r *Client) knownLatest(ctx context.Context, subject string) stored {
	return inquiry.Known[stored](ctx, versionOf{r, subject, latestVersion})
}

// Versions returns the last versions of a subject, the oldest first. It leaves out those that cannot
// be used.
func (r *Client) Versions(ctx context.Context, subject string) (schemas []*format.Schema, err error) {
	latest := r.knownLatest(ctx, subject)
	if latest.number == 1 {
		return []*format.Schema{latest.schema}, nil
	}
	numbers, err := r.versionNumbers(ctx, subject)
	for _, n := range numbers[max(0, len(numbers)-mostVersions):] {
		if n == latest.number {
			n = latestVersion
		}
		v, err := r.version(ctx, subject, n)
		if err != nil && !errors.As(err, new(*SchemaError)) {
			return nil, err
		}
		if v.schema != nil {
			schemas = append(schemas, v.schema)
		}
	}
	return schemas, err
}

func (r *Client) versionNumbers(ctx context.Context, subject string) ([]int, error) {
	return inquiry.Once(ctx, versionsOf{r, subject}, func(ctx context.Context) (numbers []int, err error) {
		err = r.ask(ctx, func() (err error) {
			if numbers, err = r.client.SubjectVersions(ctx, subject); isNotFound(err) {
				return nil
			}
			return err
		})
		return numbers, err
	})
}

// mostEarlier limits the versions of a subject that Earlier reads.
const mostEarlier = 10

// Earlier returns the versions that precede a schema among the last few of a subject, the newest first. It returns none
// if the schema is not among these, or if reading the subject is not permitted.
//
// Unlike other methods, Earlier does not retry, and a failure does not count as an outage. With an error, it returns
// the versions that it has found so far.
func (r *Client) Earlier(ctx context.Context, subject string, id ID, schema *format.Schema) (earlier []*format.Schema, err error) {
	own, isKnown := r.numbers.Load(named{subject, id.Number})
	if own == 1 {
		return nil, nil
	}
	numbers, err := r.client.SubjectVersions(ctx, subject)
	if isNotFound(err) || retry.Denied.Has(err) {
		return nil, nil
	}
	if err != nil || len(numbers) < 2 {
		return nil, err
	}
	slices.Sort(numbers)
	found := false
	for _, n := range slices.Backward(numbers[max(0, len(numbers)-mostEarlier):]) {
		if isKnown && !found {
			found = own == n
			continue
		}
		version, err := r.client.SchemaByVersion(ctx, subject, n)
		if err != nil {
			return earlier, err
		}
		if !found {
			found = version.ID == int(id.Number) || version.Schema.Schema == schema.Text()
			continue
		}
		parsed, err := parse(ctx, version.Schema, r.follow)
		if err == nil {
			earlier = append(earlier, parsed)
		} else if !errors.As(err, new(*SchemaError)) {
			return earlier, err
		}
	}
	return earlier, nil
}
