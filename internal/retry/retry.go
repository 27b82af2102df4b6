// Package retry classifies the errors of brokers and schema registries. For each Kind of error, its table says whether
// a pipeline should retry, wait for an operator to fix something, or stop. Code that calls a broker or a registry looks
// its errors up here, with Of or Kind.Has, so that the same error is handled in the same way everywhere.
// docs/operations/recovery.md lists the kinds that wait or stop, which a test compares with the table.
package retry

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sr"
)

// Action is what a pipeline does about an error.
type Action int

// The actions.
const (
	Again Action = iota // the error passes by itself
	Wait                // somebody has to mend the service or a permission; then the pipeline continues
	Stop                // somebody has to change the spec or a setting
)

// Kind is a row of the table: errors that mean the same.
type Kind struct {
	Meaning  string
	Starting Action // before the pipeline has joined its group for the first time
	Running  Action
	// Lasting is set if one occurrence proves the cause. Other errors may come from a node that a change has not reached
	// yet, so they count only if they persist.
	Lasting bool

	own      error // one that aggrun has found by itself
	brokers  []*kerr.Error
	statuses []int // of registries, in HTTP
	codes    []int // of registries, in their API
}

// ErrCorrupt is part of the error of a batch that fails its checksum, or that its codec cannot read.
var ErrCorrupt = errors.New("its content is corrupt")

// The kinds of errors.
var (
	Denied = &Kind{
		Meaning: "a permission is missing", Starting: Stop, Running: Wait,
		brokers: []*kerr.Error{
			kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed,
			kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		},
		statuses: []int{403},
	}
	Login = &Kind{
		Meaning: "authentication failed, or the token has expired", Starting: Stop, Running: Wait,
		brokers:  []*kerr.Error{kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState},
		statuses: []int{401},
	}
	Elsewhere = &Kind{
		Meaning: "there is no schema registry at the URL, or it is not ready yet", Starting: Wait, Running: Wait,
		statuses: []int{404},
	}
	Unfit = &Kind{
		Meaning: "a write violates a topic or broker limit", Starting: Wait, Running: Wait,
		brokers: []*kerr.Error{
			kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidTimestamp, kerr.InvalidRecord,
			kerr.UnsupportedForMessageFormat, kerr.OffsetMetadataTooLarge,
		},
	}
	// A source's corrupt batch pauses only its shard, so this kind is for the other topics that a pipeline reads.
	Corrupt = &Kind{Meaning: "a batch of records in a topic other than a source is damaged", Starting: Wait, Running: Wait, Lasting: true, own: ErrCorrupt}
	Invalid = &Kind{
		Meaning: "a sink's name, configuration or schema was rejected", Starting: Stop, Running: Stop,
		brokers: []*kerr.Error{
			kerr.InvalidTopicException, kerr.InvalidPartitions, kerr.InvalidReplicationFactor,
			kerr.InvalidConfig, kerr.PolicyViolation, kerr.InvalidRequest,
		},
		statuses: []int{409, 422},
	}
	Session = &Kind{
		Meaning: "`--session-timeout` is outside the range that the brokers allow", Starting: Stop, Running: Stop,
		brokers: []*kerr.Error{kerr.InvalidSessionTimeout},
	}
	Gone = &Kind{
		Meaning: "the next records to read no longer exist", Starting: Stop, Running: Stop,
		brokers: []*kerr.Error{kerr.OffsetOutOfRange},
	}
	Fenced = &Kind{
		Meaning: "the transaction has timed out, or another process is using the same transactional id",
		brokers: []*kerr.Error{
			kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidTxnState,
			kerr.InvalidProducerIDMapping, kerr.OperationNotAttempted,
		},
	}
	Loading = &Kind{
		Meaning: "the group's offsets cannot be read yet",
		brokers: []*kerr.Error{
			kerr.UnstableOffsetCommit, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator, kerr.CoordinatorNotAvailable,
		},
	}
	Busy = &Kind{
		Meaning:  "the registry is throttling requests, or is read-only for maintenance",
		statuses: []int{408, 429}, codes: []int{42205},
	}
	// Passing is the kind of every error that no other kind lists.
	Passing = &Kind{Meaning: "any other error, or no response"}
)

// table has the kinds in the order in which they are looked for: a code comes before its status.
var table = []*Kind{Busy, Denied, Login, Elsewhere, Unfit, Corrupt, Invalid, Session, Gone, Fenced, Loading, Passing}

// Of returns the kind of an error.
func Of(err error) *Kind {
	for _, k := range table {
		if k.Has(err) {
			return k
		}
	}
	return Passing
}

// Has reports whether the kind lists err, or an error that err wraps.
func (k *Kind) Has(err error) bool {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok &&
		(slices.Contains(k.statuses, answer.StatusCode) || slices.Contains(k.codes, answer.ErrorCode)) {
		return true
	}
	if k.own != nil && errors.Is(err, k.own) {
		return true
	}
	return slices.ContainsFunc(k.brokers, func(code *kerr.Error) bool { return errors.Is(err, code) })
}

// Because returns an error that reads as err does, and has the kind of a service's answer.
func Because(answer, err error) error { return &caused{err, answer} }

type caused struct {
	error
	answer error
}

func (c *caused) Unwrap() []error { return []error{c.error, c.answer} }
