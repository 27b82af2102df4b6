package registry

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/sr"
)

// HasAnyOf reports whether one of the last versions of a subject has one of some schema ids.
func (r *Client) HasAnyOf(ctx context.Context, subject string, ids []int32) (bool, error) {
	numbers, err := r.versionNumbers(ctx, subject)
	if err != nil {
		return false, err
	}
	for _, n := range slices.Backward(numbers[max(0, len(numbers)-mostVersions):]) {
		var version sr.SubjectSchema
		err := r.ask(ctx, func() (err error) {
			version, err = r.client.SchemaByVersion(ctx, subject, n)
			if isNotFound(err) { // it was deleted just now
				return nil
			}
			return err
		})
		if err != nil {
			return false, err
		}
		if slices.Contains(ids, int32(version.ID)) {
			return true, nil
		}
	}
	return false, nil
}

// Delete deletes a subject, so that its next schema need not be compatible. It is a soft delete: copies
// of records in other topics can still be decoded by their schema ids.
func (r *Client) Delete(ctx context.Context, subject string) error {
	if _, err := r.client.DeleteSubject(ctx, subject, sr.SoftDelete); err != nil && !isNotFound(err) {
		return r.access.Explain(err)
	}
	return nil
}
