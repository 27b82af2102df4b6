// Package registry is aggrun's client for schema registries with Confluent's API. A Client fetches and caches the
// writer schemas of source records, and registers the schemas of sinks after checking that they are compatible.
//
// If the registry is down, the Client keeps retrying until it answers or the context ends, so a record is never treated
// as bad merely because its schema cannot be fetched at the moment. Besides Confluent's schema ids, the Client can look
// up GUIDs and Apicurio's global ids (id.go).
//
// The schema of an id is cached for good. What a subject holds can change, so it is only remembered during one start,
// reload or command of aggrun (versions.go).
package registry

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/inquiry"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/avro"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/twmb/franz-go/pkg/sr"
)

// Client reads schemas, and waits for a registry that is down. A record is never
// given up because its schema cannot be asked for at the moment.
type Client struct {
	Name   string
	access *connect.Registry
	client *sr.Client
	log    *slog.Logger

	inProcess bool // see Over

	mu    sync.Mutex
	known map[named]*format.Schema // none ever changes

	numbers sync.Map // the version numbers, by named, of the schemas that were the latest of their subjects

	outage   outage
	patience patience
	queued   inquiry.Waiters // the callers of ask whose first attempt is under way

	answered atomic.Bool // it has answered once, so its URL is not wrong
}

// AtOnce is the number of requests that a registry gets at once.
const AtOnce = 8

// latestVersion is how the registry's API spells the newest version.
const latestVersion = -1

// New makes the client of a registry. It asks nothing yet.
func New(access *connect.Registry, log *slog.Logger) (*Client, error) {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxConnsPerHost, transport.MaxIdleConnsPerHost = AtOnce, AtOnce
	queue := &turns{base: access.Transport(transport), taken: make(chan struct{}, AtOnce)}
	client, err := sr.NewClient(sr.URLs(strings.TrimSuffix(access.URL, "/")), sr.UserAgent("aggrun"),
		sr.HTTPClient(&http.Client{Transport: queue}))
	if err != nil {
		return nil, stream.Stopf("%s registry %s: %v", access.Name, access.URL, err)
	}
	return &Client{Name: access.Name, access: access, client: client, log: log, known: map[named]*format.Schema{}}, nil
}

// Status returns the name of the registry, and whether it answers.
func (r *Client) Status() status.Registry { return r.outage.status(r.Name) }

// named identifies a schema. An id alone does not: each context of a registry has ids of its own,
// and a subject is in one context.
type named struct {
	subject string
	id      int32
}

// ByID returns the writer schema of records whose subject is given, or nil if the registry does
// not know the id.
func (r *Client) ByID(ctx context.Context, subject string, id int32) (*format.Schema, error) {
	return r.cached(ctx, named{subject, id}, func() (schema *format.Schema, err error) {
		err = r.ask(ctx, func() error {
			s, err := r.byID(ctx, subject, id)
			if isNotFound(err) {
				return nil
			}
			if err != nil {
				return err
			}
			schema, err = parse(ctx, s, r.follow)
			return err
		})
		return schema, err
	})
}

// cached returns the schema of an id, and calls fetch if it is not known yet.
func (r *Client) cached(ctx context.Context, id named, fetch func() (*format.Schema, error)) (*format.Schema, error) {
	if inquiry.IsRecheck(ctx) {
		return fetch()
	}
	if schema := r.learnt(id); schema != nil {
		return schema, nil
	}
	if latest := r.knownLatest(ctx, id.subject); latest.hasOwnID && latest.id == id.id {
		return latest.schema, nil
	}
	schema, err := fetch()
	if schema != nil {
		r.learn(id, schema)
	}
	return schema, err
}

// byID asks for the id in the context that has the subject. Records may have a schema of another
// subject, which some registries then refuse to give. An error that passes is no such refusal:
// without the subject, the answer could be a schema of another context.
func (r *Client) byID(ctx context.Context, subject string, id int32) (sr.Schema, error) {
	s, err := r.client.SchemaByID(sr.WithParams(ctx, sr.Subject(subject)), int(id))
	if refused := (*sr.ResponseError)(nil); errors.As(err, &refused) && refused.StatusCode < http.StatusInternalServerError &&
		!retry.Busy.Has(err) && !retry.Login.Has(err) {
		return r.client.SchemaByID(ctx, int(id))
	}
	return s, err
}

// Latest returns the newest schema of a subject, or nil if there is none.
func (r *Client) Latest(ctx context.Context, subject string) (*format.Schema, error) {
	latest, err := r.version(ctx, subject, latestVersion)
	if latest.hasOwnID && !inquiry.IsInPassing(ctx) {
		r.learn(named{subject, latest.id}, latest.schema)
		r.numbers.Store(named{subject, latest.id}, latest.number)
	}
	return latest.schema, err
}

// Reach returns why the registry does not answer, or refuses the login. It asks once, for a subject
// that need not exist, and need not be permitted.
func (r *Client) Reach(ctx context.Context) error {
	_, err := r.client.SchemaByVersion(ctx, "aggrun-value", latestVersion)
	if err == nil || isNotFound(err) || retry.Denied.Has(err) || retry.Busy.Has(err) {
		return nil
	}
	if refused, ok := errors.AsType[*connect.Refusal](r.access.Explain(err)); ok {
		return refused
	}
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("interrupted while waiting for the %s registry: %w", r.Name, err)
	}
	return fmt.Errorf("the %s registry does not answer: %w; check its URL", r.Name, err)
}

// learnt returns a schema that learn has remembered, or nil.
func (r *Client) learnt(id named) *format.Schema {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known[id]
}

// learn remembers a schema.
func (r *Client) learn(id named, schema *format.Schema) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.known[id] = schema
}

// Register registers the schema of a sink topic, once the registry says that it is
// compatible with what is there already. It returns the schema's id.
func (r *Client) Register(ctx context.Context, subject string, derived *format.Schema) (id int32, err error) {
	latest := r.knownLatest(ctx, subject)
	if latest.hasOwnID && format.SameText(latest.schema.Text(), derived.Text()) && r.isConfirmed(ctx, subject, latest) {
		return latest.id, nil
	}
	// The subject is about to change. If the registry refuses the schema, another worker may have changed it.
	defer inquiry.Forget(ctx, versionOf{r, subject, latestVersion})
	defer inquiry.Forget(ctx, versionsOf{r, subject})
	defer inquiry.Forget(ctx, compatibility{r, subject, sha256.Sum256([]byte(derived.Text()))})
	schema := sr.Schema{Schema: derived.Text()}
	err = r.ask(ctx, func() error {
		if err := r.compatible(ctx, subject, derived); err != nil {
			return err
		}
		registered, err := r.client.RegisterSchema(ctx, subject, schema, -1, -1) // the registry chooses both numbers
		if err != nil {
			return refusal(subject, err)
		}
		id = int32(registered)
		return nil
	})
	// An audit reads the results that it has just computed, and parsing their schemas would take a fifth of its time.
	// A real registry may answer with the id of a schema that is only equivalent.
	if err == nil && r.inProcess {
		r.learn(named{subject, id}, derived)
	}
	return id, err
}

// Compatible returns a Stop if Register would refuse a schema as incompatible. It registers nothing.
func (r *Client) Compatible(ctx context.Context, subject string, derived *format.Schema) error {
	return r.ask(ctx, func() error { return r.compatible(ctx, subject, derived) })
}

// compatibility is the question whether a schema may follow the latest of a subject.
type compatibility struct {
	registry *Client
	subject  string
	schema   [sha256.Size]byte
}

func (r *Client) compatible(ctx context.Context, subject string, derived *format.Schema) error {
	question := compatibility{r, subject, sha256.Sum256([]byte(derived.Text()))}
	check, err := inquiry.Once(ctx, question, func(ctx context.Context) (sr.CheckCompatibilityResult, error) {
		return r.client.CheckCompatibility(ctx, subject, latestVersion, sr.Schema{Schema: derived.Text()})
	})
	if err != nil && !isNotFound(err) {
		return refusal(subject, err)
	}
	if err == nil && !check.Is {
		return stream.Stopf("the result schema is incompatible with the one registered under subject %s in the sink registry: %s. "+
			"Write to another sink.topic, or change the subject's compatibility level. "+
			"To start over, delete the results with the reset command, "+
			"or delete the subject by hand if reset has kept it", subject, r.differences(ctx, subject, derived))
	}
	return nil
}

// differences says why a schema cannot follow the latest of its subject. Not every
// registry gives reasons, so they are found here.
func (r *Client) differences(ctx context.Context, subject string, derived *format.Schema) string {
	s, err := r.client.SchemaByVersion(ctx, subject, latestVersion)
	if err != nil {
		return err.Error()
	}
	latest, err := parse(ctx, s.Schema, r.follow)
	if err != nil {
		return err.Error()
	}
	if err := avro.Compatible(derived, latest); err != nil {
		return err.Error()
	}
	if err := avro.Compatible(latest, derived); err != nil {
		return "programs that read with the registered schema could not read the new results: " + err.Error()
	}
	return "the registry gives no reason, so the cause is probably an earlier version or another rule of the registry"
}

// refusal returns a Stop if the registry answered that it refuses the schema.
func refusal(subject string, err error) error {
	var re *sr.ResponseError
	if errors.As(err, &re) && retry.Of(err) == retry.Invalid {
		return retry.Because(err, stream.Stopf("the sink registry refused the schema of the results for subject %s: %s", subject, re.Message))
	}
	return err
}

// SchemaError is the error of a schema that exists and cannot be used.
type SchemaError struct{ err error }

func (e *SchemaError) Error() string { return e.err.Error() }
func (e *SchemaError) Unwrap() error { return e.err }

// ask tries until the registry answers. These count as answers too: a refusal, a bad
// schema, a missing permission, and an answer that is too long to be read.
//
// An answer is progress for the other callers too, because their requests may be waiting for a turn behind this one. That
// ends for a caller once its own attempt has failed, so a failing subject times out however well the others do.
func (r *Client) ask(ctx context.Context, call func() error) error {
	wait := connect.Backoff{Least: 100 * time.Millisecond, Most: 10 * time.Second}
	waiting := false
	defer func() { r.outage.over(waiting) }()
	var lastFailure error // the error of the last attempt that ctx did not cut short
	leave := r.queued.Add(ctx)
	for {
		inquiry.Awaits(ctx, "the "+r.Name+" registry")
		err := call()
		leave()
		if errors.Is(err, connect.ErrAnswer) {
			err = &SchemaError{connect.ErrAnswer}
		}
		if err == nil || isAnswer(err) {
			r.answered.Store(true)
			r.outage.answered()
			inquiry.Progress(ctx)
			r.queued.Progress()
			return err
		}
		if inquiry.IsRecheck(ctx) {
			return err
		}
		if ctx.Err() != nil {
			return fmt.Errorf("the %s registry %s: %w", r.Name, describeFailure(lastFailure), inquiry.Err(ctx))
		}
		lastFailure = err
		if retry.Elsewhere.Has(err) && !isNotFound(err) && !r.answered.Load() {
			return retry.Because(err, stream.Stopf("no schema registry answers at the URL of the %s registry: %v; check the URL", r.Name, err))
		}
		if refused := (*connect.Refusal)(nil); errors.As(r.access.Explain(err), &refused) {
			if retry.Of(err).Running != retry.Again || !r.answered.Load() {
				return retry.Because(err, &stream.Stop{Msg: refused.Msg})
			}
			err = refused
		}
		waiting = r.outage.met(waiting)
		if r.outage.isNews() {
			r.log.Warn(fmt.Sprintf("The %s registry is unavailable; retrying until it responds.", r.Name),
				"code", string(finding.RegistrySilent), "registry", r.Name, "error", err)
		}
		wait.Sleep(ctx)
	}
}

// describeFailure completes a sentence about a registry whose last request failed with err, which may be nil. It quotes
// only the beginning of a message, since that can be a whole stack trace, and nothing of a proxy's error page.
func describeFailure(err error) string {
	response, ok := errors.AsType[*sr.ResponseError](err)
	if !ok {
		return "does not answer"
	}
	text := fmt.Sprintf("last answered with HTTP status %d", response.StatusCode)
	if response.Message != "" {
		text += fmt.Sprintf(" (%.200q)", response.Message)
	}
	return text
}

func isAnswer(err error) bool {
	return errors.As(err, new(*stream.Stop)) || errors.As(err, new(*SchemaError))
}

// isNotFound reports whether the registry answered that a schema, subject or version
// does not exist (codes 40401 to 40403 of its API). Any other 404 comes from something
// that is not a registry.
func isNotFound(err error) bool {
	var re *sr.ResponseError
	return errors.As(err, &re) && re.StatusCode == http.StatusNotFound && re.ErrorCode/100 == 404
}
