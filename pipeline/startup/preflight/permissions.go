package preflight

import (
	"context"
	"errors"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// checkPermissions refuses the topics that we may not read. Not all services report permissions
// correctly, so they are asked only after a read was denied.
func checkPermissions(ctx context.Context, c *check, all Topics) {
	if !c.ReadDenied {
		return
	}
	denied, err := c.cluster.Unpermitted(ctx, all.Names(), kmsg.ACLOperationRead)
	for _, a := range all {
		if why := errors.Join(err, denied[a.Name]); why != nil {
			a.Err = cluster.Denied(why, "fetch topic "+a.Name)
		}
	}
}
