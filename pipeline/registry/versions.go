package registry

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/broker/retry"
	"github.com/twmb/franz-go/pkg/sr"
)

// mostVersions limits the versions of a subject that are read: each is a request.
const mostVersions = 100

// Versions returns the last versions of a subject, the oldest first. It leaves out those that cannot
// be used.
func (r *Client) Versions(ctx context.Context, subject string) (schemas []*codec.Schema, err error) {
	numbers, err := r.versionNumbers(ctx, subject)
	for _, n := range numbers[max(0, len(numbers)-mostVersions):] {
		schema, err := r.fetch(ctx, func() (sr.Schema, error) {
			s, err := r.client.SchemaByVersion(ctx, subject, n)
			return s.Schema, err
		}, r.follow)
		if err != nil && !errors.As(err, new(*SchemaError)) {
			return nil, err
		}
		if schema != nil {
			schemas = append(schemas, schema)
		}
	}
	return schemas, err
}

func (r *Client) versionNumbers(ctx context.Context, subject string) (numbers []int, err error) {
	err = r.ask(ctx, func() (err error) {
		if numbers, err = r.client.SubjectVersions(ctx, subject); isNotFound(err) {
			return nil
		}
		return err
	})
	return numbers, err
}

// mostEarlier limits the versions of a subject that Earlier reads.
const mostEarlier = 10

// Earlier returns the versions that precede a schema among the last few of a subject, the newest first. It returns none
// if the schema is not among these, or if reading the subject is not permitted.
//
// Unlike other methods, Earlier does not retry, and a failure does not count as an outage. With an error, it returns
// the versions that it has found so far.
func (r *Client) Earlier(ctx context.Context, subject string, id ID, schema *codec.Schema) (earlier []*codec.Schema, err error) {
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
