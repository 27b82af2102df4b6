package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/statusprint"
	"github.com/aggrun/aggrun/internal/report/words"
)

func statusCommand(s streams) *cobra.Command {
	o := &statusOptions{}
	c := &cobra.Command{
		Use:   "status [URL...]",
		Short: "Show the status and problems of running pipelines",
		Long: `Status prints the state and the active problems of each pipeline of a running
worker, with the worst first. With --pipeline it prints the details of one
pipeline: what its next window is waiting for, the outcomes of its records, why
any were dropped, how far its tables are behind, and its recent events.

URL is the address that a worker prints when it is started with --listen. A port
is enough for a worker on this machine. The default is $AGGRUN_LISTEN, or else
port 8080 or 9090. A worker on another machine answers only if it was started with
--public-status.

With several URLs, each pipeline is shown once, with its worst status, the
problems of all workers and their combined figures. If a worker does not
respond, status names it and exits with code 1.

With --strict it also exits with code 1 if a warning or an error is active, or if
a pipeline is broken in another way. Notes and past events do not count.`,
		Example: `  aggrun status 9090
  aggrun status http://localhost:9090 --pipeline weather

  # These workers run with --public-status.
  aggrun status worker-1:9090 worker-2:9090`,
		Args: cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error { return o.run(c.Context(), s, args) },
	}
	c.Flags().StringVar(&o.pipeline, "pipeline", "", "show the details of the pipeline `NAME`")
	c.Flags().BoolVar(&o.strict, "strict", false, "exit with code 1 if a warning or an error is active")
	return c
}

// statusOptions are the flags of status.
type statusOptions struct {
	pipeline string
	strict   bool
}

// errStrict begins the error of --strict.
var errStrict = errors.New("status --strict")

func (o *statusOptions) run(ctx context.Context, s streams, args []string) error {
	if len(args) > 0 {
		return o.print(ctx, s.out, args)
	}
	if set, _ := s.env("AGGRUN_LISTEN"); set != "" {
		return o.print(ctx, s.out, []string{set})
	}
	return o.printFirst(ctx, s.out, usualPort, documentedPort)
}

// documentedPort is the port of workers in the manual and in deploy/.
const documentedPort = "9090"

// printFirst prints the page of the first address at which a worker has what is asked for.
func (o *statusOptions) printFirst(ctx context.Context, w io.Writer, addresses ...string) error {
	var errs []error
	for _, address := range addresses {
		err := o.print(ctx, w, []string{address})
		if err == nil || errors.Is(err, errStrict) {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (o *statusOptions) print(ctx context.Context, w io.Writer, args []string) error {
	pages := map[string]*url.URL{}
	for _, address := range args {
		at, err := pageAt(address)
		if err != nil {
			return err
		}
		if pages[address] = at; o.pipeline != "" {
			at.RawQuery = url.Values{"pipeline": {o.pipeline}}.Encode()
		}
	}
	if len(args) > 1 {
		return o.printAll(ctx, w, args, pages)
	}
	if err := printPage(ctx, w, pages[args[0]]); err != nil || !o.strict {
		return err
	}
	answer := askWorker(ctx, pages[args[0]]) // The text may show only the first of many pipelines.
	if answer.Err != nil {
		return fmt.Errorf("%w: %s", errStrict, answer.Err.Error())
	}
	return o.judge(answer)
}

// judge returns an error if --strict is set and a pipeline fails it.
func (o *statusOptions) judge(answers ...statusprint.Answer) error {
	failing := statusprint.Failing(answers, o.pipeline)
	if !o.strict || len(failing) == 0 {
		return nil
	}
	return fmt.Errorf("%w: problems are active in %s", errStrict, words.List(failing, 10))
}

// printAll shows several workers as one. The details of a pipeline follow for each worker that has it.
func (o *statusOptions) printAll(ctx context.Context, w io.Writer, addresses []string, pages map[string]*url.URL) error {
	answers := make([]statusprint.Answer, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { answers[i] = askWorker(ctx, pages[address]) })
	}
	asking.Wait()
	for i := range answers {
		answers[i].Address = addresses[i]
	}
	answers = statusprint.Distinct(answers)
	statusprint.Print(w, answers, o.pipeline)
	var errs []error
	for _, a := range answers {
		if a.Has(o.pipeline) {
			fmt.Fprintf(w, "\n== %s\n", a.Address)
			a.Err = printPage(ctx, w, pages[a.Address])
		}
		errs = append(errs, a.Err)
	}
	if o.pipeline != "" && !slices.ContainsFunc(answers, func(a statusprint.Answer) bool { return a.Has(o.pipeline) }) {
		errs = append(errs, fmt.Errorf("none of the workers that responded runs a pipeline named %s", o.pipeline))
	}
	errs = append(errs, o.judge(answers...))
	return errors.Join(errs...)
}

func askWorker(ctx context.Context, page *url.URL) (a statusprint.Answer) {
	resp, body, err := getPage(ctx, page.JoinPath("status.json"), page, "application/json") //nolint:bodyclose // getPage has closed it
	switch {
	case err != nil:
		return statusprint.Answer{Err: err}
	case resp.StatusCode == http.StatusForbidden && isText(resp):
		return statusprint.Answer{Err: refusalOf(page, body)}
	case resp.StatusCode != http.StatusOK || json.Unmarshal(body, &a) != nil || a.Began == "":
		return statusprint.Answer{Err: fmt.Errorf("%s responded, but not with aggrun's status.json (%s)", page.Redacted(), resp.Status)}
	}
	return a
}

// pageAt returns the address of a page. A port or HOST:PORT is enough.
func pageAt(address string) (*url.URL, error) {
	full := address
	if !strings.Contains(full, "://") {
		if !strings.Contains(full, ":") {
			full = "localhost:" + full
		}
		if strings.HasPrefix(full, ":") {
			full = "localhost" + full
		}
		full = "http://" + full
	}
	at, err := url.Parse(full)
	if err != nil || at.Host == "" {
		return nil, fmt.Errorf("status: %q is not a valid address. Use a URL such as http://localhost:9090, or only a port", address)
	}
	if !strings.HasSuffix(at.Path, "/") {
		at.Path += "/"
	}
	return at, nil
}

// getPage returns the answer from an address of a worker whose page is at page. The body is read and closed.
func getPage(ctx context.Context, at, page *url.URL, accept string) (*http.Response, []byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, nil, err
	}
	req.Header.Set("Accept", accept)
	client := http.Client{Timeout: patience, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, ResponseHeaderTimeout: 10 * time.Second}}
	resp, err := client.Do(req)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot reach aggrun at %s: %w. Check that the worker is running with --listen", page.Redacted(), errors.Unwrap(err))
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err != nil {
		err = fmt.Errorf("%s: %w", page.Redacted(), err)
	}
	return resp, body, err
}

func printPage(ctx context.Context, w io.Writer, at *url.URL) error {
	resp, text, err := getPage(ctx, at, at, "text/plain") //nolint:bodyclose // getPage has closed it
	if err != nil {
		return err
	}
	if !isText(resp) {
		return fmt.Errorf("%s responded, but not with aggrun's status page (%s, %s)", at, resp.Status, resp.Header.Get("Content-Type"))
	}
	if resp.StatusCode != http.StatusOK {
		return refusalOf(at, text)
	}
	_, err = w.Write(text)
	return err
}

func isText(resp *http.Response) bool {
	return strings.HasPrefix(resp.Header.Get("Content-Type"), "text/plain")
}

// refusalOf returns the first line of an answer, in which a worker says why it does not show what was asked for.
func refusalOf(at *url.URL, text []byte) error {
	first, _, _ := strings.Cut(string(text), "\n")
	return fmt.Errorf("%s: %s", at.Redacted(), first)
}
