package registry

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"
)

// This file makes requests take turns, and keeps the wait for a turn out of their time limits. Say that a registry takes
// 7 s for each request. The ninth of a burst is then answered after 14 s, although the registry is no slower for it.

// requestTimeout limits a request from its turn to the end of its answer.
const requestTimeout = 10 * time.Second

// turns is a transport that lets AtOnce requests through at a time.
type turns struct {
	base  http.RoundTripper
	taken chan struct{} // has a token for each request that is under way
}

// RoundTrip reads the whole answer, so that the turn ends when it returns.
func (t *turns) RoundTrip(req *http.Request) (*http.Response, error) {
	select {
	case t.taken <- struct{}{}:
	case <-req.Context().Done():
		return nil, req.Context().Err()
	}
	defer func() { <-t.taken }()

	ctx, cancel := context.WithTimeout(req.Context(), requestTimeout)
	defer cancel()
	resp, err := t.base.RoundTrip(req.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}
