package connect

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"time"

	"github.com/aws/aws-msk-iam-sasl-signer-go/signer"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/aggrun/aggrun/spec"
)

// This file logs in to Amazon MSK by IAM. AWS's signer makes a token of the credentials that AWS's SDK
// finds, and it is sent by OAUTHBEARER.

// mskBroker matches the names that MSK gives its brokers, such as
// boot-abc.c1.kafka-serverless.eu-west-1.amazonaws.com.
var mskBroker = regexp.MustCompile(`\.kafka(?:-serverless)?\.([a-z]+(?:-[a-z]+)+-[0-9]+)\.`)

// region returns the region of the cluster, or "". The environment comes last, since it has the region
// in which the worker runs.
func (c *Cluster) region() string {
	if c.SASL.Region != "" {
		return c.SASL.Region
	}
	for _, broker := range c.Brokers {
		if m := mskBroker.FindStringSubmatch(broker); m != nil {
			return m[1]
		}
	}
	region, _ := c.env("AWS_REGION")
	fallback, _ := c.env("AWS_DEFAULT_REGION")
	return cmp.Or(region, fallback)
}

func checkIAM(c *Cluster) error {
	if c.region() == "" && len(c.Brokers) > 0 {
		return c.refuse("kafka.sasl", "AWS_MSK_IAM needs the cluster's region, "+
			"which the broker names do not contain; set region (for example, to eu-west-1) or the environment "+
			"variable AWS_REGION")
	}
	return nil
}

func iamLogin(c *Cluster) sasl.Mechanism {
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := c.tokens.get(ctx, c.log(), c.signIAM)
		return oauth.Auth{Token: token.Reveal()}, err
	})
}

// signIAM signs a token with the credentials as they are at that moment. It expires with them.
func (c *Cluster) signIAM(ctx context.Context) (Value, time.Time, error) {
	settings, err := config.LoadDefaultConfig(ctx, config.WithRegion(c.region()))
	if err != nil {
		return Value{}, time.Time{}, c.refuse("kafka.sasl", "the AWS configuration cannot be loaded: %v", err)
	}
	credentials, err := settings.Credentials.Retrieve(ctx)
	if err != nil { // a service of AWS may only be down, so this is no refusal
		return Value{}, time.Time{}, fmt.Errorf("no AWS credentials were found. "+
			"Give the worker an IAM role, set AWS_PROFILE, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (%s)",
			err.Error())
	}
	token, millis, err := signer.GenerateAuthTokenFromCredentialsProvider(ctx, c.region(), settings.Credentials)
	if err != nil {
		return Value{}, time.Time{}, c.refuse("kafka.sasl", "cannot sign an IAM token: %v", err)
	}
	expires := time.UnixMilli(millis)
	if credentials.CanExpire && credentials.Expires.Before(expires) {
		expires = credentials.Expires
	}
	return value(token), expires, nil
}

func iamRefused(c *Cluster) (path, why string) {
	return "kafka.sasl", "the broker rejected the IAM login: the role may lack kafka-cluster:Connect, " +
		"or the cluster may not be in region " + c.region()
}

func describeIAM(s *spec.SASL) string {
	if s.Region == "" {
		return ""
	}
	return " in " + s.Region
}
