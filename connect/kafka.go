package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// dialLimit limits the beginning of a connection, TLS included.
const dialLimit = 10 * time.Second

// Options returns the options that every client of the cluster needs: brokers, client id,
// rack, TLS and login.
func (c *Cluster) Options() []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Brokers...), kgo.ClientID(cmp.Or(c.ClientID, "aggrun")), kgo.Rack(c.Rack)}
	if c.TLS != nil {
		opts = append(opts, kgo.Dialer(c.dialer()))
	}
	if c.SASL != nil {
		opts = append(opts, kgo.SASL(c.login().mechanism(c)))
	}
	return append(opts, kgo.WithHooks(&connectLog{cluster: c}))
}

// dialer connects by TLS, with the files as they are at that moment.
func (c *Cluster) dialer() func(ctx context.Context, network, host string) (net.Conn, error) {
	t := &trust{Surroundings: c.Surroundings, spec: c.TLS, path: "kafka"}
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		config, _, err := t.config()
		if err != nil {
			return nil, err
		}
		d := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialLimit}, Config: config}
		return d.DialContext(ctx, network, host)
	}
}

// connectLog logs why brokers cannot be reached. Clients try again without logging it.
type connectLog struct {
	cluster *Cluster
	last    atomic.Int64 // when it last logged, ns
}

// logInterval is the least time between two messages about the same problem.
const logInterval = 10 * time.Second

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (t *connectLog) OnBrokerConnect(meta kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		return
	}
	if isLoginRefused(err) {
		t.cluster.tokens.refused()
	}
	now := time.Now().UnixNano()
	if last := t.last.Load(); now-last < int64(logInterval) || !t.last.CompareAndSwap(last, now) {
		return
	}
	explained, level := t.cluster.Explain(err), slog.LevelDebug
	if refusal(explained) != nil {
		level = slog.LevelWarn
	}
	t.cluster.log().Log(context.Background(), level, "Could not connect to a broker.",
		"broker", net.JoinHostPort(meta.Host, port(meta.Port)), "error", explained)
}

// Reach returns why no broker can be reached, if another try will not change that. It
// returns nil if one can be reached, or if it may only take time.
func (c *Cluster) Reach(ctx context.Context, client *kgo.Client) error {
	var err error
	for try := range reachTries {
		if try > 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(reachWait):
			}
		}
		refused := refusal(c.ping(ctx, client))
		if refused == nil {
			return nil
		}
		if err = refused; !refused.Doubtful {
			return err
		}
	}
	return err
}

// How often, and at which interval, a doubtful refusal is checked again.
const (
	reachTries = 10
	reachWait  = 300 * time.Millisecond
)

func (c *Cluster) ping(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	return c.Explain(client.Ping(ctx))
}
