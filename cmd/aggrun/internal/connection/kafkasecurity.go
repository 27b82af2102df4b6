package connection

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/spec"
)

// This file defines how connections to brokers are secured.

const mechanisms = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM or GSSAPI"

// kafkaSettings are the settings of the brokers.
type kafkaSettings struct {
	settings
	fs  *pflag.FlagSet
	tls bool
}

func (k *kafkaSettings) bind(fs *pflag.FlagSet) {
	k.settings, k.fs = settings{variables: "AGGRUN_", path: "kafka"}, fs
	fs.BoolVar(&k.tls, "tls", false, "connect with TLS; the other --tls flags imply it")
	flags.OrEnvironment(fs, "tls", "AGGRUN_TLS")
	k.tlsSettings(fs, "tls-")
	k.text(fs, "sasl.mechanism", "sasl-mechanism", "authenticate with the SASL `MECHANISM`: "+mechanisms)
	k.text(fs, "sasl.username", "sasl-username", "SASL user `NAME`, or the Kerberos principal")
	k.secret(fs, "sasl.password", "sasl-password", "SASL password")
	k.secret(fs, "sasl.token", "sasl-token", "token for OAUTHBEARER")
	k.oauthSettings(fs, "sasl.", "sasl-")
	k.tenantSettings(fs, "sasl.", "sasl-")
	k.text(fs, "sasl.region", "sasl-region", "`REGION` of the cluster, for AWS_MSK_IAM")
	k.text(fs, "sasl.keytab", "sasl-keytab", "keytab `FILE` of the Kerberos principal")
	k.text(fs, "sasl.service_name", "sasl-service-name", "`NAME` of the brokers' Kerberos service, if it is not kafka")
	k.text(fs, "sasl.krb5_conf", "sasl-krb5-conf", "read the Kerberos configuration from `FILE` instead of "+
		"$KRB5_CONFIG or /etc/krb5.conf")
	k.text(fs, "client_id", "client-id", "client `ID` for the brokers' logs and quotas, if it is not aggrun")
	k.text(fs, "rack", "rack", "fetch from replicas in this `RACK` or zone, if the brokers support it")
}

// cluster returns the connection to the brokers. loaded is nil if there is no spec.
func (k *kafkaSettings) cluster(brokers []string, loaded *spec.Spec, s connect.Surroundings) (*connect.Cluster, error) {
	var inSpec spec.Kafka
	if loaded != nil {
		inSpec = loaded.Kafka
	}
	s.Place = k.place(loaded)
	c := &connect.Cluster{Brokers: brokers, TLS: k.tlsOver(inSpec.TLS, s.Env), Surroundings: s, ClientID: inSpec.ClientID, Rack: inSpec.Rack}
	k.over(&c.ClientID, "client_id")
	k.over(&c.Rack, "rack")
	switch {
	case k.fs == nil:
	case k.tls && c.TLS == nil:
		c.TLS = &spec.TLS{}
	case !k.tls && k.fs.Changed("tls"):
		if given := k.given("tls.", s.Env); given != "" {
			return nil, fmt.Errorf("--tls=false (or AGGRUN_TLS) turns TLS off, but %s configures TLS. Remove one of them", given)
		}
		if c.TLS = nil; inSpec.TLS != nil && s.Log != nil {
			s.Log.Warn("Connections to the brokers are not encrypted, because --tls=false (or AGGRUN_TLS) overrides "+
				"kafka.tls in the spec.", "spec", loaded.Pos("kafka.tls"))
		}
	}
	c.SASL = k.saslOver(inSpec.SASL, s.Env)
	if c.SASL == nil && k.any("sasl.") {
		return nil, errors.New("SASL settings were given without a mechanism. Set --sasl-mechanism (or " +
			"AGGRUN_SASL_MECHANISM) to " + mechanisms)
	}
	if m := c.SASL; m != nil && m.Mechanism != "" && !slices.Contains(spec.Mechanisms(), m.Mechanism) {
		return nil, fmt.Errorf("--sasl-mechanism %s: expected %s", m.Mechanism, mechanisms)
	}
	if inSpec.SASL != nil && c.SASL.Mechanism == spec.OAuthBearer {
		if err := k.checkSecretKept(inSpec.SASL.OAuth, c.SASL.OAuth, "sasl."); err != nil {
			return nil, err
		}
	}
	return c, c.Check()
}

func (k *kafkaSettings) saslOver(inSpec *spec.SASL, env func(string) (string, bool)) *spec.SASL {
	made := spec.SASL{}
	if inSpec != nil {
		made = *inSpec
	}
	mechanism := string(made.Mechanism)
	k.over(&mechanism, "sasl.mechanism")
	made.Mechanism = spec.Mechanism(strings.ToUpper(mechanism))
	k.nameOver(&made.Username, "sasl.username")
	k.secretOver(&made.Password, "sasl.password", env)
	k.secretOver(&made.Token, "sasl.token", env)
	k.oauthOver(&made.OAuth, "sasl.", env)
	k.tenantOver(&made.Tenant, "sasl.")
	k.over(&made.Region, "sasl.region")
	k.over(&made.Keytab, "sasl.keytab")
	k.over(&made.ServiceName, "sasl.service_name")
	k.over(&made.KRB5Conf, "sasl.krb5_conf")
	if inSpec == nil && made.Mechanism == "" {
		return nil
	}
	// Of two alternatives, one that a flag or a variable gives replaces that of the spec.
	if k.given("sasl.token", env) != "" {
		made.OAuth = spec.OAuth{}
	}
	if k.given("sasl.password", env) != "" && k.given("sasl.keytab", env) == "" {
		made.Keytab = ""
	}
	if made.Mechanism == spec.OAuthBearer {
		made.Username, made.Password = spec.Name{}, spec.Secret{}
	} else {
		made.Token = spec.Secret{}
	}
	return &made
}
