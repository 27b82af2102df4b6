package connect

import (
	"net/http"
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// This file sends the ids that Confluent Cloud needs beside a token.

// tenantID is an id with its names: in a spec, for brokers (KIP-342), and for registries.
type tenantID struct{ value, field, extension, header string }

// tenantIDs returns the ids that are set.
func tenantIDs(t spec.Tenant) (set []tenantID) {
	for _, id := range []tenantID{
		{t.LogicalCluster, "logical_cluster", "logicalCluster", "Target-Sr-Cluster"},
		{t.IdentityPool, "identity_pool", "identityPoolId", "Confluent-Identity-Pool-Id"},
	} {
		if id.value != "" {
			set = append(set, id)
		}
	}
	return set
}

// checkTenant refuses an id that cannot be sent as it is.
func (s Surroundings) checkTenant(path string, t spec.Tenant) error {
	for _, id := range tenantIDs(t) {
		if strings.ContainsFunc(id.value, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return s.refuse(path+"."+id.field, "found %q, expected an ASCII id without spaces or line breaks", id.value)
		}
	}
	return nil
}

func extensions(t spec.Tenant) map[string]string {
	all := map[string]string{}
	for _, id := range tenantIDs(t) {
		all[id.extension] = id.value
	}
	return all
}

func setTenant(h http.Header, t spec.Tenant) {
	for _, id := range tenantIDs(t) {
		h.Set(id.header, id.value)
	}
}
