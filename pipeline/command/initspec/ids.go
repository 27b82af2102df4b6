package initspec

// This file recognizes the columns that name an event, and those that only describe its delivery.

import (
	"regexp"
	"slices"
)

var (
	eventIDName = regexp.MustCompile(`^((event|message|msg|transaction|txn|tx|request|req) ?(id|uuid|guid)|idempotency ?key)$`)
	bareIDName  = regexp.MustCompile(`^(id|uuid|guid)$`)
	// eventIDText matches a UUID, a long token such as a ULID, and an id with a prefix such as evt_.
	eventIDText = regexp.MustCompile(`^([[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:alnum:]]{21,}|(evt|event|msg|txn|req)[_-].+)$`)
	headerName  = regexp.MustCompile(`^(meta|metadata|headers?)$`)

	requestIDName = regexp.MustCompile(`(^| )(request|req|trace|correlation) ?(id|uuid|guid)$`)
	attemptName   = regexp.MustCompile(`(^| )(attempts?|retry|retries|redelivered|(delivery|receive) count)( |$)`)

	shortLivedName = regexp.MustCompile(`(^| )(request|req|trace|span|correlation|idempotency) ?(id|uuid|guid|key)$`)
	// These may also name a kind of event, or something that lasts.
	maybeShortLivedName = regexp.MustCompile(`(^| )(event|message|msg|record|transaction|txn|tx|order|payment|receipt) ?(id|uuid|guid)$`)
)

// isShortLived reports whether a column names something that has only a few events, and so is no group or series. The
// values alone cannot tell, because a sample of a large fleet also has each device only once.
func (c *column) isShortLived() bool {
	return c.path.says(shortLivedName) || c.path.says(maybeShortLivedName) && c.isMostlyDistinct()
}

func (c *column) isMostlyDistinct() bool { return 3*c.distinct() > 2*len(c.cells) }

// claimsToBeEventID reports whether a column has the name of an event's id. A bare "id" may be that of a sensor, so its
// values have to look like those of events too, and it must not be a part of something else, as customer.id is.
func (c *column) claimsToBeEventID() bool {
	owner := c.path[:len(c.path)-1]
	isOwn := len(owner) == 0 || owner.says(wrapperName) || owner.says(headerName)
	isOther := func(v cell) bool { return !eventIDText.MatchString(v.text) }
	return c.path.says(eventIDName) || c.path.says(bareIDName) && isOwn && !slices.ContainsFunc(c.cells, isOther)
}

// isOfDelivery reports whether a retry may have another value in a column. Only the name can tell, because two lines
// of a receipt also share an id and a time, and differ in one field.
func (c *column) isOfDelivery() bool {
	isTimeOfDelivery := c.role == moment && (c.path.says(ofTransport) || c.path.says(ofSending))
	return isTimeOfDelivery || c.path.says(requestIDName) || c.path.says(attemptName)
}
