package retry

import (
	"errors"
	"net"
	"net/url"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file says who is to blame for an error, whereas the table says what to do about it.

// IsOfBrokers reports whether an error means that the brokers refused a request or did not answer.
func IsOfBrokers(err error) bool { return errors.As(err, new(*kerr.Error)) || isUnanswered(err) }

// IsOutage reports whether brokers that are down can cause an error.
func IsOutage(err error) bool {
	// Kafka counts these errors as retriable too, but they come from a broker that works.
	isOfTopic := errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.CorruptMessage)
	return !isOfTopic && (kerr.IsRetriable(err) || isUnanswered(err))
}

// isUnanswered reports whether a request to a broker has failed in the network, or has timed out.
func isUnanswered(err error) bool {
	// A registry and a decompressor can fail with the errors of a connection too, such as io.EOF.
	isOfOthers := errors.As(err, new(*url.Error)) || Corrupt.Has(err)
	return !isOfOthers && (kgo.IsRetryableBrokerErr(err) || errors.As(err, new(net.Error)))
}
