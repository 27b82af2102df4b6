package supervisor_test

import (
	"context"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/pipeline/worker/detect"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has clusters that are partly down. .ci/faults/clusters.py plays an outage on real brokers.

// switchboard cuts a worker off from some brokers. The others still list them, as Kafka does once its controllers have
// lost their majority.
type switchboard struct {
	*world.Network
	mu    sync.Mutex
	down  []string
	conns map[string][]net.Conn // by address
}

func (s *switchboard) dial(ctx context.Context, kind, address string) (net.Conn, error) {
	s.mu.Lock()
	isDown := slices.Contains(s.down, address)
	s.mu.Unlock()
	if isDown {
		return nil, &net.OpError{Op: "dial", Net: kind, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	conn, err := s.DialContext(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[address] = append(s.conns[address], conn)
	return socketLike{conn}, nil
}

// socketLike is a connection in memory that fails as a socket does when it is cut. Neither kgo nor aggrun takes
// io.ErrClosedPipe for a fault of the network, since no socket returns it.
type socketLike struct{ net.Conn }

func (c socketLike) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, asReset("read", err)
}

func (c socketLike) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	return n, asReset("write", err)
}

func asReset(op string, err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return &net.OpError{Op: op, Net: "tcp", Err: os.NewSyscallError(op, syscall.ECONNRESET)}
	}
	return err
}

func (s *switchboard) setDown(addresses ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down = addresses
	for _, address := range addresses {
		for _, conn := range s.conns[address] {
			conn.Close()
		}
	}
}

func TestOutageIsOneProblemThatNamesTheBrokers(t *testing.T) {
	for name, firstDown := range map[string]int{"two of three brokers": 1, "all brokers": 0} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.NewGuarded(t, 1, map[string]int32{"sales": 3}, nil, kfake.Ports(9092, 9093, 9094))
			for i := range int32(3) {
				if err := w.Fake.MoveTopicPartition("sales", i, i); err != nil {
					t.Fatal(err)
				}
			}
			board := &switchboard{Network: world.NetworkOf(t), conns: map[string][]net.Conn{}}
			p := program.LaunchSpec(w, world.SalesSums, kgo.Dialer(board.dial))
			defer p.Stop()
			send := func(d time.Duration) {
				for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(5 * time.Second) {
					for i := range int32(3) {
						w.PutTexts("sales", i, time.Now(), `{"x":1}`)
					}
				}
			}
			send(30 * time.Second)
			// The outage must not interrupt a commit, because kgo then waits for a mutex, which stops virtual time.
			time.Sleep(3 * time.Minute)

			down := w.Fake.ListenAddrs()[firstDown:]
			board.setDown(down...)
			time.Sleep(2 * time.Minute)
			for range 4 {
				time.Sleep(30 * time.Second)
				got := p.ProblemsOf("p")
				if !strings.HasPrefix(got, "brokers-down: ") || strings.Count(got, "\n") != 1 {
					t.Fatalf("the problems are %s", got)
				}
				for _, address := range w.Fake.ListenAddrs() {
					if strings.Contains(got, address) != slices.Contains(down, address) {
						t.Fatalf("%v are down, and the problem is %s", down, got)
					}
				}
			}

			board.setDown()
			send(time.Minute)
			if got := p.ProblemsOf("p"); strings.Contains(got, "brokers-down") {
				t.Errorf("after the outage, the problems are %s", got)
			}
		}))
	}
}

// stalledReader returns a run whose pipeline reads the topic sales, and cannot commit.
func stalledReader(w *world.World, options ...kgo.Opt) *supervisor.Steps {
	cfg := program.Config(w, "worker")
	cfg.Timing = supervisor.WithDefaultTiming(cfg.Timing)
	cfg.Options = slices.Concat(cfg.Options, options)
	r, err := newRun(cfg, w.Plan(nil))
	if err != nil {
		w.T.Fatal(err)
	}
	r.Watched().Ended(engine.NewWorker(r.Plan, nil, false), map[stream.Partition]engine.Counts{{Topic: "sales"}: {}}, nil)
	r.Problems.Raise(finding.Problem(finding.CommitStalled, "It stalls."))
	return r
}

// Controllers leave a broker out of the metadata once it has stopped. Only its id remains among the replicas, and it
// does so for ever if the broker was removed without a reassignment.
func TestOutageOfBrokersThatTheClusterHasRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		topic    string
		replicas []int32 // The cluster has the brokers 0 and 1.
		want     string
	}{
		"two of three replicas are gone": {"sales", []int32{0, 7, 8}, "brokers 7, 8 are down"},
		"the only replica is gone":       {"sales", []int32{7}, "broker 7 is down"},
		"one of three replicas restarts": {"sales", []int32{0, 1, 7}, "It stalls."},
		"one of two replicas restarts":   {"sales", []int32{0, 7}, "It stalls."},
		"another topic was abandoned":    {"other", []int32{7}, "It stalls."},
	} {
		t.Run(name, world.Virtually(func(t *testing.T) {
			w := world.New(t, 1, map[string]int32{"sales": 1, "other": 1})
			all, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), w.Client)
			if err != nil {
				t.Fatal(err)
			}
			w.Fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
				w.Fake.KeepControl()
				asked := req.(*kmsg.MetadataRequest).Topics
				resp := *all
				resp.Version = req.GetVersion()
				resp.Topics = nil
				for _, topic := range all.Topics {
					if *topic.Topic == c.topic {
						topic.Partitions[0].Replicas = c.replicas
					}
					if asked == nil || slices.ContainsFunc(asked, func(a kmsg.MetadataRequestTopic) bool { return *a.Topic == *topic.Topic }) {
						resp.Topics = append(resp.Topics, topic)
					}
				}
				return &resp, nil, true
			})
			r := stalledReader(w)
			defer r.Close()
			r.ReportOutage(t.Context())
			if got := r.Watched().Status().Problems; len(got) != 1 || !strings.Contains(got[0].First().Text(), c.want) {
				t.Errorf("the problems are %v, want %q", got, c.want)
			}
		}))
	}
}

// A request for metadata may fail although some broker answers. That neither shows an outage nor ends one.
func TestFailedMetadataSaysNothingAboutAnOutage(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		w.Fake.ControlKey(int16(kmsg.Metadata), func(req kmsg.Request) (kmsg.Response, error, bool) {
			w.Fake.KeepControl()
			topics := req.(*kmsg.MetadataRequest).Topics
			if isPing := topics != nil && len(topics) == 0; isPing {
				return nil, nil, false
			}
			return nil, io.EOF, true // The broker closes the connection.
		})
		r := stalledReader(w)
		defer r.Close()
		r.ReportOutage(t.Context())
		if got := r.Watched().Status().Problems; len(got) != 1 || got[0].Code != finding.CommitStalled {
			t.Errorf("the problems are %v", got)
		}
		r.Problems.Set(finding.BrokersDown, detect.BrokersDown("broker 7 is down"))
		r.ReportOutage(t.Context())
		if got := r.Watched().Status().Problems; len(got) != 1 || !strings.Contains(got[0].First().Text(), "broker 7") {
			t.Errorf("during an outage, the problems are %v", got)
		}
	})
}

// Brokers may come back with a certificate or a password that does not fit. Starting them again would not help.
func TestOutageEndsIfTheBrokersRefuseTheWorker(t *testing.T) {
	world.InVirtualTime(t, func(t *testing.T) {
		w := world.New(t, 1, map[string]int32{"sales": 1})
		r := stalledReader(w, kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			return nil, x509.UnknownAuthorityError{}
		}))
		defer r.Close()
		r.Problems.Set(finding.BrokersDown, detect.BrokersDown("no broker answers"))
		r.ReportOutage(t.Context())
		if got := r.Watched().Status().Problems; len(got) != 1 || got[0].Code != finding.CommitStalled {
			t.Errorf("the problems are %v", got)
		}
	})
}
