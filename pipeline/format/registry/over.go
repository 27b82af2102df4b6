package registry

import (
	"log/slog"
	"net/http"

	"github.com/aggrun/aggrun/connect"
	"github.com/twmb/franz-go/pkg/sr"
)

// Over makes the client of a registry in this process, which answers without a network.
func Over(answers http.RoundTripper) *Client {
	const url = "http://in-process"
	r, _ := New(connect.Open("test", url), slog.New(slog.DiscardHandler)) // the URL is valid
	r.client, _ = sr.NewClient(sr.URLs(url), sr.HTTPClient(&http.Client{Transport: answers}))
	r.inProcess = true
	return r
}
