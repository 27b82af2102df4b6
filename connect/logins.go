package connect

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/aggrun/aggrun/spec"
)

// This file has the table of the ways to log in to brokers, and the simple ones of them.

// login is a way to log in to brokers.
type login struct {
	needsTLS  bool                              // whoever listens could log in with what is sent
	check     func(*Cluster) error              // refuses settings that are missing or wrong
	mechanism func(*Cluster) sasl.Mechanism     // logs in with the secrets as they are at that moment
	refused   func(*Cluster) (path, why string) // explains a broker's refusal
	describe  func(*spec.SASL) string           // follows the name of the mechanism; has no secret
}

var logins = map[spec.Mechanism]login{
	spec.Plain:       {true, checkPassword, plainLogin, passwordRefused, describeUser},
	spec.SCRAM256:    {false, checkPassword, scramLogin(scram.Sha256), passwordRefused, describeUser},
	spec.SCRAM512:    {false, checkPassword, scramLogin(scram.Sha512), passwordRefused, describeUser},
	spec.OAuthBearer: {true, checkBearer, bearerLogin, bearerRefused, describeBearer},
	spec.MSKIAM:      {true, checkIAM, iamLogin, iamRefused, describeIAM},
	spec.GSSAPI:      {false, checkKerberos, kerberosLogin, kerberosRefused, describeUser},
}

// login returns the row of the cluster's mechanism.
func (c *Cluster) login() login {
	if row, ok := logins[c.SASL.Mechanism]; ok {
		return row
	}
	return logins[spec.SCRAM512] // a program that uses this package may leave the mechanism out
}

func checkPassword(c *Cluster) error {
	switch s := c.SASL; {
	case s.Username.IsZero():
		return c.refuse("kafka.sasl", "%s needs a user; set username", s.Mechanism)
	case s.Password.IsZero():
		return c.refuse("kafka.sasl", "%s needs a password; write, for example, "+
			"`password: {env: KAFKA_PASSWORD}` or `password: {file: /run/secrets/kafka-password}`", s.Mechanism)
	}
	return nil
}

func plainLogin(c *Cluster) sasl.Mechanism {
	return plain.Plain(func(context.Context) (plain.Auth, error) {
		user, password, err := c.userAndPassword()
		return plain.Auth{User: user.Reveal(), Pass: password.Reveal()}, err
	})
}

func scramLogin(hash func(func(context.Context) (scram.Auth, error)) sasl.Mechanism) func(*Cluster) sasl.Mechanism {
	return func(c *Cluster) sasl.Mechanism {
		return hash(func(context.Context) (scram.Auth, error) {
			user, password, err := c.userAndPassword()
			return scram.Auth{User: user.Reveal(), Pass: password.Reveal()}, err
		})
	}
}

func (c *Cluster) userAndPassword() (user, password Value, err error) {
	if user, err = c.name(c.SASL.Username, "kafka.sasl.username"); err == nil {
		password, err = c.Secret(c.SASL.Password, "kafka.sasl.password")
	}
	return user, password, err
}

func passwordRefused(c *Cluster) (path, why string) {
	return "kafka.sasl.password", "the broker rejected the login for user " + c.SASL.Username.String() + " with " + string(c.SASL.Mechanism) +
		": the username or password is wrong, or the user has no password for this mechanism"
}

func describeUser(s *spec.SASL) string {
	if s.Username.IsZero() {
		return ""
	}
	return " as " + s.Username.String()
}

func checkBearer(c *Cluster) error {
	s := c.SASL
	if s.Token.IsZero() && s.OAuth.IsZero() {
		return c.refuse("kafka.sasl", "OAUTHBEARER needs a token. "+
			"Name a file that another program renews, as in `token: {file: /run/secrets/kafka-token}`, "+
			"or set oauth with token_url, client_id and client_secret")
	}
	if err := c.checkOAuth("kafka.sasl", s.OAuth); err != nil {
		return err
	}
	return c.checkTenant("kafka.sasl", s.Tenant)
}

func bearerLogin(c *Cluster) sasl.Mechanism {
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := c.bearer(ctx, "kafka.sasl", c.SASL.Token, c.SASL.OAuth, &c.tokens)
		return oauth.Auth{Token: token.Reveal(), Extensions: extensions(c.SASL.Tenant)}, err
	})
}

func bearerRefused(c *Cluster) (path, why string) {
	field, causes := tokenCauses(c.SASL.OAuth)
	return "kafka.sasl." + field, "the broker rejected the token: " + causes
}

func describeBearer(s *spec.SASL) string {
	if s.OAuth.IsZero() {
		return describeTenant(s.Tenant)
	}
	return " as " + describeOAuth(s.OAuth) + describeTenant(s.Tenant)
}
