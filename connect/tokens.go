package connect

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// tokenCache holds a token that a service has issued, for all connections of a process. A worker
// opens thousands of them, and services limit how often they are asked.
type tokenCache struct {
	mu      sync.Mutex
	token   Value
	renew   time.Time // from then on, the service is asked again
	expires time.Time
	err     error // of the last request
}

// tokenIssuer asks a service for a token, and says when it expires.
type tokenIssuer func(context.Context) (Value, time.Time, error)

const (
	issueLimit = 8 * time.Second // for a service to issue a token; less than a request to a registry may take
	issuePause = time.Second     // between requests that fail, or whose tokens are refused
)

// get returns the token, or a new one once half of its life is over. A broker ends a session when its
// token expires, so no session is much shorter than that half. While the service fails, the old token
// is used as long as it is valid.
func (c *tokenCache) get(ctx context.Context, log *slog.Logger, issue tokenIssuer) (Value, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if began := time.Now(); !began.Before(c.renew) {
		// The answer is for all connections, so the end of this one does not cancel the request.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), issueLimit)
		defer cancel()
		token, expires, err := issue(ctx)
		if c.err = err; err == nil {
			c.token, c.expires, c.renew = token, expires, began.Add(expires.Sub(began)/2)
			return token, nil
		}
		left := time.Until(c.expires)
		if c.renew = time.Now().Add(max(issuePause, left/4)); left > 0 {
			log.Warn("Could not renew the access token; retrying. The current token will be used until it expires.",
				"expires", c.expires.UTC().Format(time.RFC3339), "error", err)
		}
	}
	if c.err != nil && !time.Now().Before(c.expires) {
		return Value{}, c.err
	}
	return c.token, nil
}

// refused notes that the token was refused before it expired: its signing key may have been replaced.
func (c *tokenCache) refused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if soon := time.Now().Add(issuePause); soon.Before(c.renew) {
		c.renew = soon
	}
}

// last returns the token that was issued last, to remove it from messages.
func (c *tokenCache) last() Value {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token
}
