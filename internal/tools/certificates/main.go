// Command certificates writes the TLS certificates that .ci/harness/secure needs into the folder given as its
// argument. It creates a certificate authority (ca), which signs a broker certificate (broker), an expired one
// (expired) and a client certificate (aggrun). It also creates a second authority (stranger) that nobody trusts.
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

func main() {
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "certificates:", err)
		os.Exit(1)
	}
}

func write(dir string) error {
	ca, err := testcluster.NewAuthority(dir, "ca")
	if err != nil {
		return err
	}
	if _, err := testcluster.NewAuthority(dir, "stranger"); err != nil {
		return err
	}
	for name, until := range map[string]time.Duration{"broker": 24 * time.Hour, "aggrun": 24 * time.Hour, "expired": -time.Hour} {
		if err := ca.Issue(name, until); err != nil {
			return err
		}
	}
	return nil
}
