// Command certificates writes the certificates that .ci/real/secure needs into a
// folder. There is an authority (ca) with certificates of a broker, of a broker that has
// expired, and of a client called aggrun. There is also another authority that nobody
// trusts.
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/aggrun/aggrun/embedded/testcluster"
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
