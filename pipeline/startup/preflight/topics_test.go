package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestTopicsOfSources(t *testing.T) {
	play(t, "topics", func(s *scene) {
		s.topic("orders", xOne)
		s.topic("orders-eu", xOne)
		for _, name := range []string{"zf", "ze", "zd", "zc", "zb", "za"} {
			s.topic(name)
		}
		s.check("a pattern takes its topics in order", reading("'z*'"))
		s.with(failing("List", kerr.ClusterAuthorizationFailed)).check("topics cannot be listed", reading("orders"))
		s.with(failing("List orders", kerr.TopicAuthorizationFailed)).check("a listed topic is denied", reading("orders"), finding.PermissionDenied)
		s.with(failing("Missing hidden", errDenied)).check("an unlisted topic is denied", reading("hidden"), finding.PermissionDenied)
		s.with(failing("Settings orders", errDown)).check("its settings are unknown", reading("orders"), finding.Unavailable)
		s.with(failing("Tails orders", errDown)).check("its records cannot be read", reading("orders"), finding.Unavailable)
		s.check("no topic is like the pattern", reading("'tank-*'"), finding.NoTopic)
		s.check("a topic is like the pattern", reading("'odrers-*'"), finding.NoTopic)
		s.check("a regex has its own place", "source: {regex: 'tank.*', format: json}", finding.NoTopic)
		s.with(runningOn("orders")).check("a running pipeline looks only at new topics", reading("'orders*'"))
		s.with(runningOn("orders")).check("and may find none", reading("orders"))
		selecting := func(c *call) {
			c.Selects = func(pipeline, topic string) bool { return pipeline == "p" && topic == "orders" }
		}
		s.with(selecting).check("a command asks only about the selected topics", reading("[orders, orders-eu, absent]"))

		report := s.check("a first stage will create the topic", beside(reading("mid"), reading("orders")+", sink: mid, aggregates: {x: sum(x)}"))
		if f := report.NoTopic; f.String() != "note[no-topic]: No topic matches the source yet, so the pipeline will wait for one." {
			s.T.Errorf("got %v", f)
		}

		memory := preflight.NewMemory()
		memory.Reads(&preflight.Topic{Name: "orders-us"})
		s.with(remembering(memory)).check("a deleted topic holds up no other, and is no typo", reading("[orders, orders-us]")+", sink: out", finding.TopicMissing)
		s.with(remembering(memory)).check("one that only a pattern matches is forgotten", reading("'orders-*'"))
		s.with(remembering(memory)).check("and then counts as a mistake", reading("[orders, orders-us]")+", sink: out", finding.TopicMissing)
	})
}
