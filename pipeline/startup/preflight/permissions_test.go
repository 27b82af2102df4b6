package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestPermissionsAreAskedAfterADenial(t *testing.T) {
	play(t, "permissions", func(s *scene) {
		s.topic("t")
		s.topic("u")
		unreadable := failing("READ u", kerr.TopicAuthorizationFailed)
		afterDenial := func(c *call) { c.ReadDenied = true }
		s.with(unreadable).check("nothing was denied yet", reading("[t, u]"))
		s.with(unreadable, afterDenial).check("only the denied topic is excluded", reading("[t, u]"), finding.PermissionDenied)
		s.with(failing("Unpermitted", errDown), afterDenial).check("the brokers do not answer", reading("t"), finding.Unavailable)
	})
}
