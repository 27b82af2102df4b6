package registry

import (
	"context"
	"slices"
	"strings"
)

// This file says whether a schema id belongs to the context of the client. If the default context lacks a subject, Confluent
// answers a request for its latest version from any other context, and the id in that answer may stand for another schema in
// the default one. The name of the subject in the answer decides, and no id is used against it.

// isInOwnContext reports whether a subject, as the registry names it in an answer, is in the context of the client's URL.
// Outside the default context, such a name has the form ":.staging:orders-value".
func (r *Client) isInOwnContext(subject string) bool {
	_, qualified, _ := strings.Cut(subject, ":.")
	found, _, _ := strings.Cut(qualified, ":")
	_, own, _ := strings.Cut(r.access.URL, "/contexts/")
	return found == "" || found == strings.Trim(own, ":./")
}

// isConfirmed is a second check before results carry an id that the name has allowed. Confluent's source names the context,
// but its documentation does not promise that, whereas the list of versions never comes from another context. A sink whose
// topic exists goes without the check, because a restart would otherwise make a further request for each of hundreds of sinks.
func (r *Client) isConfirmed(ctx context.Context, subject string, latest stored) bool {
	if latest.isOfExistingSink {
		return true
	}
	numbers, _ := r.versionNumbers(ctx, subject) // After an error, registering finds out.
	return slices.Contains(numbers, latest.number)
}
