package connect

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"

	"github.com/aggrun/aggrun/spec"
)

// Limits of a registry's answers, bytes. A schema, with those that it refers to, has 1
// MiB at most, and is written as a string in JSON.
const (
	MaxAnswer = 8 << 20
	maxError  = 16 << 10
)

// ErrAnswer is the error of a registry's answer that is cut off at MaxAnswer.
var ErrAnswer = fmt.Errorf("the registry's response is larger than %d MiB", MaxAnswer>>20)

// transport sends requests to a registry, with our login and with the files as they are
// at that moment.
type transport struct {
	registry *Registry
	origin   *url.URL // the only address to which our login goes
	trust    *trust   // nil: the authorities that the machine trusts are used
	api      apiPath

	mu      sync.Mutex
	base    *http.Transport
	version int // of the settings of trust that base has
}

// Transport returns the transport for an HTTP client. Our login never goes to another
// host, whatever an answer says, such as a redirect. No answer is larger than
// MaxAnswer. The limits for connections are those of base.
func (r *Registry) Transport(base *http.Transport) http.RoundTripper {
	t := &transport{registry: r, base: base}
	t.origin, _ = url.Parse(r.URL) // Check has refused what is not a URL
	if settings := r.TLS; settings != nil {
		t.trust = &trust{Surroundings: r.Surroundings, spec: settings, path: r.path()}
	}
	return t
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	base, err := t.refreshed()
	if err != nil {
		return nil, err
	}
	var shown []string
	if t.isOwn(req.URL) {
		req = req.Clone(req.Context())
		if shown, err = t.registry.authorise(req); err != nil {
			return nil, err
		}
		t.api.locate(req, t.origin.Path)
	}
	resp, err := base.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if t.isOwn(req.URL) {
		if resp = t.api.search(base, req, resp, t.origin.Path); resp.StatusCode == http.StatusUnauthorized {
			t.registry.tokens.refused()
		}
	}
	if resp.StatusCode >= http.StatusBadRequest {
		return scrubbed(resp, shown)
	}
	resp.Body = &bounded{ReadCloser: resp.Body, left: MaxAnswer}
	return resp, nil
}

// refreshed returns the transport for the files as they are now.
func (t *transport) refreshed() (*http.Transport, error) {
	if t.trust == nil {
		return t.base, nil
	}
	config, version, err := t.trust.config()
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if version > t.version { // another request may have used newer files already
		old := t.base
		t.base, t.version = old.Clone(), version
		t.base.TLSClientConfig = config.Clone()
		old.CloseIdleConnections()
	}
	return t.base, nil
}

func (t *transport) isOwn(u *url.URL) bool {
	return t.origin != nil && u.Scheme == t.origin.Scheme && u.Host == t.origin.Host
}

// authorise adds our login to a request, and returns the texts in it that are secret.
func (r *Registry) authorise(req *http.Request) (shown []string, err error) {
	switch {
	case r.hasToken():
		token, err := r.bearer(req.Context(), r.path(), r.Token, r.OAuth, &r.tokens)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Authorization", "Bearer "+token.Reveal())
		setTenant(req.Header, r.Tenant)
		return []string{token.Reveal()}, nil
	case !r.Username.IsZero():
		user, err := r.name(r.Username, r.path()+".username")
		if err != nil {
			return nil, err
		}
		password, err := r.Secret(r.Password, r.path()+".password")
		if err != nil {
			return nil, err
		}
		req.SetBasicAuth(user.Reveal(), password.Reveal())
		both := base64.StdEncoding.EncodeToString([]byte(user.Reveal() + ":" + password.Reveal()))
		shown = []string{both, password.Reveal()}
		if r.Username.Text == "" { // the name is a secret too
			shown = append(shown, user.Reveal())
		}
		return shown, nil
	}
	return nil, nil
}

// scrubbed removes our own secrets from the answer of an error. A careless registry may
// repeat them, and the answer will be logged.
func scrubbed(resp *http.Response, shown []string) (*http.Response, error) {
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxError))
	if err = errors.Join(err, resp.Body.Close()); err != nil {
		return nil, err
	}
	text := scrub(string(body), shown...)
	resp.Body = io.NopCloser(bytes.NewReader([]byte(text)))
	resp.ContentLength = int64(len(text))
	return resp, nil
}

// bounded is an answer that returns an error if it is too long.
type bounded struct {
	io.ReadCloser
	left int64
}

func (b *bounded) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.left -= int64(n); b.left < 0 {
		return 0, ErrAnswer
	}
	return n, err
}

// Open returns a registry of which only the URL is known.
func Open(name, address string) *Registry {
	return &Registry{Name: name, Registry: spec.Registry{URL: address}}
}
