package spec

// This file defines how a client logs in to brokers, and which fields each mechanism takes.

import (
	"slices"
	"strings"
)

// Mechanism is a SASL mechanism, spelled as in Kafka's sasl.mechanism.
type Mechanism string

// The supported SASL mechanisms. PLAIN and SCRAM take a user name and a password, and OAUTHBEARER takes a token.
// AWS_MSK_IAM is the IAM authentication of Amazon MSK, and GSSAPI is Kerberos.
const (
	Plain       Mechanism = "PLAIN"
	SCRAM256    Mechanism = "SCRAM-SHA-256"
	SCRAM512    Mechanism = "SCRAM-SHA-512"
	OAuthBearer Mechanism = "OAUTHBEARER"
	MSKIAM      Mechanism = "AWS_MSK_IAM"
	GSSAPI      Mechanism = "GSSAPI"
)

// mechanisms lists the fields of kafka.sasl that each mechanism takes. The ids for Confluent Cloud are allowed with
// every mechanism, but are sent only with a token.
var mechanisms = []struct {
	name   Mechanism
	fields []string
}{
	{Plain, []string{"username", "password"}},
	{SCRAM256, []string{"username", "password"}},
	{SCRAM512, []string{"username", "password"}},
	{OAuthBearer, []string{"token", "oauth"}},
	{MSKIAM, []string{"region"}},
	{GSSAPI, []string{"username", "password", "keytab", "service_name", "krb5_conf"}},
}

// Mechanisms returns all supported SASL mechanisms.
func Mechanisms() (all []Mechanism) {
	for _, m := range mechanisms {
		all = append(all, m.name)
	}
	return all
}

// fields returns the fields of kafka.sasl that m takes.
func (m Mechanism) fields() []string {
	for _, row := range mechanisms {
		if row.name == m {
			return row.fields
		}
	}
	return nil
}

// SASL says how to authenticate to the brokers.
type SASL struct {
	// Mechanism is the SASL mechanism. It determines which of the other fields apply.
	Mechanism Mechanism
	// Username is the user for PLAIN and SCRAM, or the Kerberos principal for GSSAPI.
	Username Name
	// Password is the password for PLAIN, SCRAM and GSSAPI.
	Password Secret
	// Token is the token for OAUTHBEARER, unless OAuth is set.
	Token Secret
	// Tenant has the ids that Confluent Cloud expects together with a token.
	Tenant Tenant
	// OAuth says how to obtain tokens for OAUTHBEARER, as an alternative to Token.
	OAuth OAuth
	// Region is the AWS region for AWS_MSK_IAM. If it is empty, the region is taken from the broker's host name or from
	// the environment.
	Region string

	// Keytab is the path of a Kerberos keytab for GSSAPI, as an alternative to Password.
	Keytab string
	// ServiceName is the first part of the brokers' Kerberos principals (sasl.kerberos.service.name). The empty value
	// means "kafka".
	ServiceName string
	// KRB5Conf is the path of the Kerberos configuration. If it is empty, $KRB5_CONFIG is used, or else /etc/krb5.conf.
	KRB5Conf string
}

// OAuth says how to obtain access tokens with the client credentials grant of OAuth 2.0.
type OAuth struct {
	// TokenURL is the URL of the token endpoint.
	TokenURL string
	// ClientID identifies the client to the token server.
	ClientID Name
	// ClientSecret authenticates the client to the token server.
	ClientSecret Secret
	// Scope lists the scopes to request, separated by spaces. It may be empty.
	Scope string
	// Audience is the audience to request, for token servers that need one.
	Audience string
	// CA is the path of a PEM file with the certificate authorities of the token server. If it is empty, those of the
	// system are trusted.
	CA string
}

// IsZero reports whether OAuth is not configured.
func (o OAuth) IsZero() bool { return o == OAuth{} }

func (d decoder) sasl() *SASL {
	s := &SASL{Username: d.name("username"), Password: d.secret("password"), Token: d.secret("token"), Tenant: d.tenant(), OAuth: d.oauth()}
	d.into(&s.Mechanism, "mechanism")
	d.into(&s.Region, "region")
	d.into(&s.Keytab, "keytab")
	d.into(&s.ServiceName, "service_name")
	d.into(&s.KRB5Conf, "krb5_conf")
	d.fieldsOf(s.Mechanism)
	d.oneOf("oauth", "token")
	d.oneOf("keytab", "password")
	return s
}

// fieldsOf reports a mistake for each field that belongs to another SASL mechanism than the chosen one.
func (d decoder) fieldsOf(m Mechanism) {
	own := m.fields()
	if own == nil {
		return // the unknown mechanism has been reported already
	}
	for field := range entries(d.v) {
		var others []string
		for _, row := range mechanisms {
			if slices.Contains(row.fields, field) {
				others = append(others, string(row.name))
			}
		}
		if len(others) > 0 && !slices.Contains(own, field) {
			path := d.path + "." + field
			d.r.add(d.at.at[path], path, "applies only to %s. The settings for %s are %s",
				strings.Join(others, ", "), m, strings.Join(own, ", "))
		}
	}
}

// oneOf reports a mistake at field if the spec sets both field and other, which exclude each other.
func (d decoder) oneOf(field, other string) {
	if path := d.path + "." + field; lookup(d.v, field).Exists() && lookup(d.v, other).Exists() {
		d.r.add(d.at.at[path], path, "cannot be combined with %s. Remove one of the two", other)
	}
}

func (d decoder) oauth() OAuth {
	d.v = lookup(d.v, "oauth")
	if !d.v.Exists() {
		return OAuth{}
	}
	d.path += ".oauth"
	o := OAuth{ClientID: d.name("client_id"), ClientSecret: d.secret("client_secret")}
	d.into(&o.TokenURL, "token_url")
	d.into(&o.Scope, "scope")
	d.into(&o.Audience, "audience")
	d.into(&o.CA, "ca")
	return o
}
