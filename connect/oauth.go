package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/aggrun/aggrun/spec"
)

// This file gets tokens by OAuth's client credentials grant, for brokers and registries alike. Each
// path is that of the settings which contain oauth.

// unknownLife is how long a token is taken to be valid if neither it nor its server says so.
const unknownLife = 2 * time.Minute

func (s Surroundings) checkOAuth(path string, o spec.OAuth) error {
	if o.IsZero() {
		return nil
	}
	path += ".oauth"
	switch u, err := url.Parse(o.TokenURL); {
	case err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http":
		return s.refuse(path+".token_url", "expected the URL of a token endpoint without credentials, "+
			"such as https://login.example.org/oauth2/token")
	case u.Scheme == "http" && !IsLocal(u.Hostname()):
		return s.refuse(path+".token_url", "http:// would send the client secret unencrypted; use https://")
	case u.Scheme == "http" && o.CA != "":
		return s.refuse(path+".ca", "this setting applies only to https://, but token_url begins with http://. "+
			"Change the URL, or remove ca")
	case o.ClientID.IsZero():
		return s.refuse(path, "OAuth needs a client id; set client_id")
	case o.ClientSecret.IsZero():
		return s.refuse(path, "OAuth needs a client secret; write, for example, "+
			"`client_secret: {env: CLIENT_SECRET}` or `client_secret: {file: /run/secrets/client-secret}`")
	}
	return nil
}

// bearer returns the token to send: that of the token server, or else the one that ref names.
func (s Surroundings) bearer(ctx context.Context, path string, ref spec.Secret, o spec.OAuth, cache *tokenCache) (Value, error) {
	if o.IsZero() {
		return s.Secret(ref, path+".token")
	}
	return cache.get(ctx, s.log(), func(ctx context.Context) (Value, time.Time, error) { return s.issue(ctx, path+".oauth", o) })
}

// issue asks the token server, with the secret and the authorities as they are at that moment.
func (s Surroundings) issue(ctx context.Context, path string, o spec.OAuth) (Value, time.Time, error) {
	id, idErr := s.name(o.ClientID, path+".client_id")
	secret, secretErr := s.Secret(o.ClientSecret, path+".client_secret")
	client, clientErr := s.tokenClient(path, o)
	if err := cmp.Or(idErr, secretErr, clientErr); err != nil {
		return Value{}, time.Time{}, err
	}
	grant := clientcredentials.Config{TokenURL: o.TokenURL, ClientID: id.Reveal(), ClientSecret: secret.Reveal(), Scopes: strings.Fields(o.Scope)}
	if o.Audience != "" {
		grant.EndpointParams = url.Values{"audience": {o.Audience}}
	}
	token, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if err != nil {
		basic := url.QueryEscape(grant.ClientID) + ":" + url.QueryEscape(grant.ClientSecret)
		shown := []string{base64.StdEncoding.EncodeToString([]byte(basic)), grant.ClientSecret}
		if o.ClientID.Text == "" { // the id is a secret too
			shown = append(shown, grant.ClientID)
		}
		return Value{}, time.Time{}, s.explainIssue(err, path, o, shown)
	}
	return value(token.AccessToken), expiry(token), nil
}

// tokenClient returns a client that follows no redirect, which would take the secret elsewhere.
func (s Surroundings) tokenClient(path string, o spec.OAuth) (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if o.CA != "" {
		data, err := readFile(o.CA, mostPEM)
		if err != nil {
			return nil, s.refuse(path+".ca", "the file cannot be read: %v", err)
		}
		if config.RootCAs, err = s.authorities(path+".ca", o.CA, data); err != nil {
			return nil, err
		}
	}
	return &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// expiry returns when a token expires. Brokers go by the claim exp of a JWT, and expires_in is optional.
func expiry(token *oauth2.Token) time.Time {
	var claims struct{ Exp float64 }
	if parts := strings.Split(token.AccessToken, "."); len(parts) == 3 {
		if data, err := base64.RawURLEncoding.DecodeString(parts[1]); err == nil {
			_ = json.Unmarshal(data, &claims) // then it is no JWT
		}
	}
	claimed := time.Unix(int64(claims.Exp), 0)
	if claimed.After(time.Now()) && (token.Expiry.IsZero() || claimed.Before(token.Expiry)) {
		return claimed
	}
	return cmp.Or(token.Expiry, time.Now().Add(unknownLife))
}

// explainIssue says why the token server gave no token. It wraps no error: the library's quotes the
// answer, and clients would take a closed connection for that of a broker.
func (s Surroundings) explainIssue(err error, path string, o spec.OAuth, shown []string) error {
	answer, answered := errors.AsType[*oauth2.RetrieveError](err)
	if !answered {
		text := scrub(err.Error(), shown...)
		switch {
		case errors.As(err, new(x509.UnknownAuthorityError)):
			return s.refuse(path+".ca", "the token server has a certificate from an authority that is not trusted; "+
				"set ca to a file with that authority's certificate")
		case errors.As(err, new(*tls.CertificateVerificationError)), errors.Is(err, http.ErrSchemeMismatch):
			return s.refuse(path+".token_url", "cannot establish a secure connection to the token server: %s", text)
		case errors.As(err, new(*url.Error)), errors.Is(err, context.DeadlineExceeded):
			return fmt.Errorf("the token server did not respond: %s", text)
		}
		return s.refuse(path+".token_url", "the response from %s contains no token; "+
			"check that this is the URL of the token endpoint", o.TokenURL)
	}
	status := answer.Response.StatusCode
	said := fmt.Sprintf("%.300q", scrub(strings.TrimSpace(fmt.Sprint(status, " ", answer.ErrorCode, " ", answer.ErrorDescription)), shown...))
	switch {
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout:
		return fmt.Errorf("the token server %s responded with %s", o.TokenURL, said)
	case answer.ErrorCode == "invalid_client", status == http.StatusUnauthorized:
		return s.refuse(path+".client_secret", "the token server rejected client %s (%s): "+
			"client_id or client_secret is wrong", o.ClientID, said)
	case answer.ErrorCode == "":
		return s.refuse(path+".token_url", "%s responded with %s. "+
			"Use the URL of the token endpoint itself, because redirects are not followed", o.TokenURL, said)
	}
	return s.refuse(path, "the token server did not issue a token (%s); "+
		"check scope and audience, and that client %s may use the client credentials grant", said, o.ClientID)
}

// tokenCauses says why brokers and registries refuse a token, and names the field to look at.
func tokenCauses(o spec.OAuth) (field, causes string) {
	const tenant = "need logical_cluster and identity_pool (Confluent Cloud)"
	if o.IsZero() {
		return "token", "it may have expired, be meant for another service, or " + tenant
	}
	return "oauth", "it may be from an issuer that is not trusted there, need another scope or audience, or " + tenant
}

func describeOAuth(o spec.OAuth) string { return "client " + o.ClientID.String() + " of " + o.TokenURL }
