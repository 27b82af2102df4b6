package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"github.com/jcmturner/gokrb5/v8/client"
	"github.com/jcmturner/gokrb5/v8/config"
	"github.com/jcmturner/gokrb5/v8/credentials"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/kerberos"
)

// This file logs in by Kerberos. Each connection gets its own tickets, so none has to be renewed, and
// files are read as they are at that moment.

func checkKerberos(c *Cluster) error {
	switch s := c.SASL; {
	case s.Username.IsZero() && (s.Keytab != "" || !s.Password.IsZero()):
		return c.refuse("kafka.sasl", "GSSAPI needs a principal; set username to a name such as aggrun@EXAMPLE.ORG")
	case !s.Username.IsZero() && s.Keytab == "" && s.Password.IsZero():
		return c.refuse("kafka.sasl", "GSSAPI needs the principal's key; "+
			"set keytab or password, or remove username to use the ticket from kinit")
	}
	return nil
}

// gssapi is kgo's mechanism, with explained errors.
type gssapi struct{ *Cluster }

func kerberosLogin(c *Cluster) sasl.Mechanism { return gssapi{c} }

func (gssapi) Name() string { return "GSSAPI" }

func (g gssapi) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	principal, err := g.principal()
	if err != nil {
		return nil, nil, err
	}
	defer principal.Destroy() // the session needs only the key of the service ticket
	session, first, err := kerberos.Auth{Client: principal, Service: g.service()}.AsMechanism().Authenticate(ctx, host)
	if err != nil {
		return nil, nil, g.explainKDC(err, host)
	}
	return session, first, nil
}

func (c *Cluster) service() string { return cmp.Or(c.SASL.ServiceName, "kafka") }

// principal returns a Kerberos client that has asked for nothing yet.
func (c *Cluster) principal() (*client.Client, error) {
	realms, err := c.realms()
	if err != nil {
		return nil, err
	}
	plain := client.DisablePAFXFAST(true) // Active Directory refuses FAST unless it is set up for it
	if c.SASL.Username.IsZero() {
		return c.fromKinit(realms, plain)
	}
	name, err := c.name(c.SASL.Username, "kafka.sasl.username")
	if err != nil {
		return nil, err
	}
	user, realm, _ := strings.Cut(name.Reveal(), "@")
	if realm = cmp.Or(realm, realms.LibDefaults.DefaultRealm); realm == "" {
		return nil, c.refuse("kafka.sasl.username", "the principal has no realm, and krb5.conf has no default_realm; "+
			"add the realm, as in aggrun@EXAMPLE.ORG")
	}
	if c.SASL.Keytab == "" {
		password, err := c.Secret(c.SASL.Password, "kafka.sasl.password")
		return client.NewWithPassword(user, realm, password.Reveal(), realms, plain), err
	}
	keys := keytab.New()
	if err := c.parse("kafka.sasl.keytab", c.SASL.Keytab, "a keytab; create one with ktutil or kadmin",
		keys.Unmarshal); err != nil {
		return nil, err
	}
	return client.NewWithKeytab(user, realm, keys, realms, plain), nil
}

// realms reads krb5.conf.
func (c *Cluster) realms() (*config.Config, error) {
	named, _ := c.env("KRB5_CONFIG")
	name := cmp.Or(c.SASL.KRB5Conf, named, "/etc/krb5.conf")
	data, err := readFile(name, mostPEM)
	if err != nil {
		return nil, c.refuse("kafka.sasl.krb5_conf", "the file cannot be read: %v", err)
	}
	realms, err := config.NewFromString(forLibrary(string(data)))
	if err != nil && !errors.As(err, new(config.UnsupportedDirective)) {
		return nil, c.refuse("kafka.sasl.krb5_conf", "%s: %v", name, err)
	}
	return realms, nil
}

// Values of MIT Kerberos that the library refuses. It never canonicalizes the name of a broker, whatever the file says.
var (
	trueValues  = regexp.MustCompile(`(?im)^([ \t]*\w+[ \t]*=[ \t]*)on[ \t\r]*$`)
	falseValues = regexp.MustCompile(`(?im)^([ \t]*\w+[ \t]*=[ \t]*)(off|nil|fallback)[ \t\r]*$`)
)

// forLibrary rewrites a krb5.conf so that the library reads it.
func forLibrary(text string) string {
	text = trueValues.ReplaceAllString(strings.TrimPrefix(text, "\ufeff"), "${1}true")
	return falseValues.ReplaceAllString(text, "${1}false")
}

// fromKinit returns a client with the ticket that kinit has left in a file.
func (c *Cluster) fromKinit(realms *config.Config, setting func(*client.Settings)) (*client.Client, error) {
	named, _ := c.env("KRB5CCNAME")
	name := strings.TrimPrefix(cmp.Or(named, fmt.Sprintf("/tmp/krb5cc_%d", os.Getuid())), "FILE:")
	cache := new(credentials.CCache)
	var made *client.Client
	err := c.parse("kafka.sasl", name, "a ticket cache", func(data []byte) (err error) {
		if err = cache.Unmarshal(data); err == nil {
			made, err = client.NewFromCCache(cache, realms, setting)
		}
		return err
	})
	if err != nil {
		return nil, &Refusal{Msg: err.Error() + ". Set username and keytab, or run kinit with KRB5CCNAME set to a " +
			"file, such as FILE:/tmp/krb5cc_aggrun"}
	}
	return made, nil
}

// parse reads a file of keys. The library's errors quote the file, and some damaged files make it panic.
func (c *Cluster) parse(path, name, what string, unmarshal func([]byte) error) (err error) {
	data, err := readFile(name, mostPEM)
	if err != nil {
		return c.refuse(path, "the file cannot be read: %v", err)
	}
	parsed := false
	defer func() {
		if _ = recover(); !parsed {
			err = c.refuse(path, "%s is not %s", name, what)
		}
	}()
	parsed = unmarshal(data) == nil
	return nil
}

// explainKDC says why there is no ticket for a broker. The library's errors are strings.
func (c *Cluster) explainKDC(err error, host string) error {
	text, user := err.Error(), c.SASL.Username
	has := func(parts ...string) bool {
		for _, part := range parts {
			if strings.Contains(text, part) {
				return true
			}
		}
		return false
	}
	key := "kafka.sasl.password"
	if c.SASL.Keytab != "" {
		key = "kafka.sasl.keytab"
	}
	switch {
	case has("KDC_ERR_S_PRINCIPAL_UNKNOWN"):
		return c.refuse("kafka.sasl.service_name", "the KDC has no principal %s/HOST for the broker %s; "+
			"use the host name of the broker's principal, or set service_name to its first part", c.service(), host)
	case has("KDC_ERR_C_PRINCIPAL_UNKNOWN"):
		return c.refuse("kafka.sasl.username", "the KDC does not know the principal %s; check its name and realm", user)
	case has("matching key not found in keytab"):
		return c.refuse(key, "%s has no current key for %s; check its entries with klist -k, and export the keytab again",
			c.SASL.Keytab, user)
	case has("KDC_ERR_PREAUTH_FAILED", "password/keytab incorrect", "KDC_ERR_KEY_EXPIRED", "KDC_ERR_CLIENT_REVOKED"):
		return c.refuse(key, "the KDC rejected the key of %s. The key is wrong or out of date, or the account is locked", user)
	case has("KRB_AP_ERR_SKEW", "clock skew"):
		return c.refuse("kafka.sasl", "the clocks of this machine and of the KDC differ too much; synchronize them")
	case user.IsZero() && has("no user credentials", "KRB_AP_ERR_TKT_EXPIRED"):
		return c.refuse("kafka.sasl", "the ticket from kinit has expired; run kinit again, or set username and keytab")
	case has("no KDCs defined", "does not have any defined KDCs"):
		return c.refuse("kafka.sasl.krb5_conf", "the file names no KDC for the realm; "+
			"add a kdc entry under [realms]. Note that aggrun does not follow include and includedir")
	}
	return fmt.Errorf("could not get a Kerberos ticket for the broker %s: %s", host, scrub(text, c.shown()...))
}

func kerberosRefused(c *Cluster) (path, why string) {
	return "kafka.sasl", "the broker rejected the Kerberos ticket for " + c.service() + ": the broker's keytab may " +
		"be out of date, or its rules may not map the principal to a user"
}
