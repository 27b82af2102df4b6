package connect

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/spec"
)

// Explain says what an error of a connection means, and which setting causes it. It
// returns a *Refusal if that is known and another try would fail in the same way.
// Otherwise it returns err itself.
func (c *Cluster) Explain(err error) error {
	if err == nil {
		return nil
	}
	if refused := refusal(err); refused != nil {
		return refused
	}
	if c.TLS != nil {
		if explained := c.explainTLS(err, "the broker", "kafka", "kafka.brokers", c.TLS); explained != nil {
			return explained
		}
	}
	if explained := c.explainLogin(err); explained != nil {
		return explained
	}
	return c.explainEnd(err)
}

// explainEnd explains connections that a broker closed. Some brokers give no other
// answer.
func (c *Cluster) explainEnd(err error) error {
	text := err.Error()
	switch closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET); {
	case strings.Contains(text, "appear to be a tls alert"):
		return c.refuse("kafka.tls", "the broker uses TLS on this port. "+
			"Enable TLS by writing `tls: {}` under kafka, which trusts the system's certificate authorities")
	case c.TLS != nil && closed && isDial(err):
		return c.suspect("kafka.brokers", "the broker closed the connection during the TLS handshake. "+
			"It may not use TLS on this port, or it may require a client certificate (tls.cert and key)")
	case !closed:
		return err
	case c.TLS == nil && strings.Contains(text, "during api versions"):
		return c.suspect("kafka.tls", "the broker closed the unencrypted connection at the first request; "+
			"its listener may require TLS (kafka.tls)")
	case c.SASL != nil:
		return c.suspect("kafka.sasl", "the broker closed the connection during authentication. "+
			"The username or password may be wrong, or the listener may not use SASL")
	case errors.As(err, new(*kgo.ErrFirstReadEOF)):
		return c.suspect("kafka.sasl", "the broker closed the connection at the first request; "+
			"its listener may require authentication (kafka.sasl)")
	}
	return err
}

// isDial reports whether an error is from the beginning of a connection.
func isDial(err error) bool {
	text := err.Error()
	return strings.Contains(text, "unable to dial") || strings.Contains(text, "immediately after a dial")
}

// explainLogin explains errors of SASL.
func (c *Cluster) explainLogin(err error) error {
	switch s := c.SASL; {
	case errors.Is(err, kerr.IllegalSaslState), errors.Is(err, kerr.UnsupportedSaslMechanism) && s == nil:
		return c.refuse("kafka.sasl", "the broker's listener does not use SASL; "+
			"remove kafka.sasl, or use the port of a listener that does")
	case s == nil:
		return nil
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return c.refuse("kafka.sasl.mechanism", "the broker does not offer %s; use one of its sasl.enabled.mechanisms",
			s.Mechanism)
	case isLoginRefused(err):
		path, why := c.login().refused(c)
		return c.refuse(path, "%s%s", why, c.reasonOf(err))
	}
	return nil
}

// isLoginRefused reports whether a broker has refused a login. It refuses a token by a challenge,
// which kgo does not expect.
func isLoginRefused(err error) bool {
	return errors.Is(err, kerr.SaslAuthenticationFailed) || strings.Contains(err.Error(), "unexpected data in oauth response")
}

// reasonOf returns the reason that the broker gave, if it gave one.
func (c *Cluster) reasonOf(err error) string {
	_, text, _ := strings.Cut(err.Error(), "SASL_AUTHENTICATION_FAILED: ")
	if text = strings.TrimSpace(strings.TrimPrefix(text, "SASL Authentication failed.")); text == "" {
		return ""
	}
	return " (" + scrub(text, c.shown()...) + ")"
}

// shown returns the current secrets of the login. A secret that cannot be read was not
// shown to the broker.
func (c *Cluster) shown() (all []string) {
	if token := c.tokens.last().Reveal(); token != "" {
		all = append(all, token)
	}
	refs := []spec.Secret{c.SASL.Password, c.SASL.Token}
	if c.SASL.Username.Text == "" {
		refs = append(refs, c.SASL.Username.Secret)
	}
	for _, ref := range refs {
		if ref.IsZero() {
			continue
		}
		if v, err := c.Secret(ref, "kafka.sasl"); err == nil {
			all = append(all, v.Reveal())
		}
	}
	return all
}

// Explain says what an error of a request means, and which setting causes it. It
// returns a *Refusal if that is known, and otherwise err itself.
func (r *Registry) Explain(err error) error {
	if err == nil {
		return nil
	}
	if refused := refusal(err); refused != nil {
		return refused
	}
	who := fmt.Sprintf("the %s registry", r.Name)
	if strings.HasPrefix(r.URL, "https:") {
		settings := r.TLS
		if settings == nil {
			settings = &spec.TLS{}
		}
		if explained := r.explainTLS(err, who, r.path(), r.path()+".url", settings); explained != nil {
			return explained
		}
	}
	var answer *sr.ResponseError
	status := 0
	if errors.As(err, &answer) {
		status = answer.StatusCode
	}
	text := err.Error()
	switch {
	case status == http.StatusUnauthorized && !r.hasLogin():
		return r.refuse(r.path(), "%s requires authentication (401); set username and password, token, or oauth", who)
	case status == http.StatusUnauthorized && r.hasToken():
		field, causes := tokenCauses(r.OAuth)
		return r.refuse(r.path()+"."+field, "%s rejected the token (401): %s", who, causes)
	case status == http.StatusUnauthorized:
		return r.refuse(r.path()+".password", "%s rejected the login for user %s (401): the username or password is wrong",
			who, r.Username)
	case status == http.StatusForbidden:
		return r.refuse(r.path(), "%s accepted the login, but does not permit this request (403): %s; "+
			"ask its administrator for permission", who, answer.Message)
	case strings.Contains(text, "HTTP request to an HTTPS server"), strings.Contains(text, `malformed HTTP response "\x15`):
		return r.refuse(r.path()+".url", "%s uses TLS on this port; begin the URL with https://", who)
	}
	return err
}

// explainTLS explains errors of TLS. It returns nil for other errors. path is the path
// of the settings that contain tls, and address the path of the address that is
// connected to.
func (s Surroundings) explainTLS(err error, who, path, address string, t *spec.TLS) error {
	var unknown x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	switch {
	case errors.As(err, &unknown) && t.CA == "":
		return s.refuse(path+".tls.ca", "%s has a certificate from an authority that this machine does not trust "+
			"(%s); set ca to a file with that authority's certificate", who, issuer(unknown.Cert))
	case errors.As(err, &unknown):
		return s.refuse(path+".tls.ca", "%s has a certificate from an authority (%s) that is not in %s; "+
			"add that authority's certificate to the file", who, issuer(unknown.Cert), t.CA)
	case errors.As(err, &name):
		return s.refuse(path+".tls.server_name", "the certificate presented by %s is valid for %s, not for %s; "+
			"connect to a name in the certificate, or set server_name to one", who, names(name.Certificate), name.Host)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return s.refuse(address, "the certificate presented by %s is only valid from %s to %s. "+
			"Renew it on %s, or check this machine's clock",
			who, day(invalid.Cert.NotBefore), day(invalid.Cert.NotAfter), who)
	case errors.As(err, &invalid):
		return s.refuse(path+".tls.ca", "the certificate presented by %s cannot be trusted: %v", who, invalid)
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch), strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return s.refuse(address, "%s does not use TLS on this port; connect to its TLS port, or turn TLS off", who)
	}
	if alert := remoteAlert(err); alert != "" {
		return s.refuse(path+".tls."+alertField(t), "%s rejected the TLS connection (%s): %s", who, alert, alertAdvice(t))
	}
	return nil
}

// remoteAlert returns the TLS alert of the other side, or "" if there is none.
func remoteAlert(err error) string {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == "remote error" {
		return op.Err.Error()
	}
	return ""
}

func alertField(t *spec.TLS) string {
	if t.Cert == "" {
		return "cert"
	}
	return "ca"
}

func alertAdvice(t *spec.TLS) string {
	if t.Cert == "" {
		return "it may require a client certificate, which you can set with cert and key"
	}
	return fmt.Sprintf("the client certificate %s may have expired, or come from an authority that the server does not trust",
		t.Cert)
}

// refusal returns the Refusal that err contains, or nil if there is none.
func refusal(err error) *Refusal {
	var r *Refusal
	_ = errors.As(err, &r)
	return r
}

func issuer(c *x509.Certificate) string {
	if c == nil {
		return "unknown"
	}
	return c.Issuer.String()
}

// names returns the names that a certificate is for.
func names(c *x509.Certificate) string {
	all := append([]string(nil), c.DNSNames...)
	for _, ip := range c.IPAddresses {
		all = append(all, ip.String())
	}
	if len(all) == 0 {
		return "no name"
	}
	return strings.Join(all[:min(len(all), 5)], ", ")
}

func day(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }

func port(n int32) string { return strconv.Itoa(int(n)) }
