package dashboard

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// This file decides who may see results, specs and error messages, which can quote records. A worker listens on all
// addresses so that Prometheus and the kubelet can reach it, but only a client on loopback is trusted with these.

// publicKey marks the context of a request that has passed through Public.
type publicKey struct{}

// Public makes Private and Handler answer every client as if it were on loopback.
func Public(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), publicKey{}, true)))
	})
}

func isPublic(r *http.Request) bool { return r.Context().Value(publicKey{}) != nil }

// Private refuses the clients that are not on loopback. The message is one line, which `aggrun status` repeats.
func Private(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isPublic(r) && !isOnLoopback(r) {
			http.Error(w, "This worker shows its status only on loopback, because the status includes results. Ask it as "+
				"localhost, on its own machine or through kubectl port-forward. To show the status to everyone who can "+
				"reach this port, start the worker with --public-status.", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isOnLoopback reports whether both ends of a connection have loopback addresses. The client's is not enough, because a
// service mesh such as Istio passes on the requests of other pods from 127.0.0.6 to the pod's own address.
func isOnLoopback(r *http.Request) bool {
	client, err := netip.ParseAddrPort(r.RemoteAddr)
	server, isKnown := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return err == nil && client.Addr().IsLoopback() && (!isKnown || server.IP.IsLoopback())
}

// mayReadReasons reports whether a health check may tell its client why it fails.
func mayReadReasons(r *http.Request) bool {
	return isPublic(r) || isOnLoopback(r) && IsLocalName(r.Host)
}

// IsLocalName reports whether a Host header names this machine for itself. Under any other name, a request on loopback may
// come from a web site that has directed its own name there.
func IsLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(strings.ToLower(host), "[].")
	ip := net.ParseIP(host)
	// `aggrun status` asks for 0.0.0.0 if that is the address in AGGRUN_LISTEN.
	return host == "" || host == "localhost" || strings.HasSuffix(host, ".localhost") || ip.IsLoopback() || ip.IsUnspecified()
}
