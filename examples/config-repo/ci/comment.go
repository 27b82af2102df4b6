// Command comment posts a report as a comment on a GitHub pull request or a GitLab merge request. Later runs update
// that comment instead of adding another one.
//
//	go run ci/comment.go github|gitlab FILE
//
// The API token is read from COMMENT_TOKEN. The request to comment on is always taken from the CI system and never from
// the report, because a fork can control what the report says.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
)

// marker begins our comment.
const marker = "<!-- aggrun plan -->\n"

// maxReport is in bytes. GitHub takes 65,536 characters.
const maxReport = 64_000

// thread is the comments of one request.
type thread struct {
	list, one string // the URL of all comments, and of one without its id
	update    string // the method that changes one
	author    string // whom the token belongs to
	fork      bool   // a stranger may have written the report
	failed    bool   // some check has failed
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "comment:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	systems := map[string]func() ([]thread, error){"github": github, "gitlab": gitlab}
	if len(args) != 2 || systems[args[0]] == nil {
		return errors.New("want github or gitlab, and the file with the report")
	}
	if os.Getenv("COMMENT_TOKEN") == "" {
		fmt.Println("COMMENT_TOKEN is not set, so there is no comment")
		return nil
	}
	threads, err := systems[args[0]]()
	for _, t := range threads {
		err = errors.Join(err, t.post(t.body(args[1])))
	}
	return err
}

// github returns the open pull requests of the commit that was checked. After another push there are none.
func github() (threads []thread, err error) {
	var event struct {
		Run struct {
			Conclusion string
			Commit     string `json:"head_sha"`
			Branch     string `json:"head_branch"`
			Repository struct {
				Name  string `json:"full_name"`
				Owner struct{ Login string }
			} `json:"head_repository"`
		} `json:"workflow_run"`
	}
	text, err := os.ReadFile(os.Getenv("GITHUB_EVENT_PATH"))
	if err == nil {
		err = json.Unmarshal(text, &event)
	}
	if err != nil {
		return nil, err
	}
	var pulls []struct {
		Number int
		Head   struct{ SHA string }
	}
	ours, checked := os.Getenv("GITHUB_REPOSITORY"), event.Run
	api := os.Getenv("GITHUB_API_URL") + "/repos/" + ours
	err = call(http.MethodGet, api+"/pulls?state=open&head="+url.QueryEscape(checked.Repository.Owner.Login+":"+checked.Branch), nil, &pulls)
	for _, p := range pulls {
		if p.Head.SHA == checked.Commit {
			threads = append(threads, thread{
				list: fmt.Sprintf("%s/issues/%d/comments", api, p.Number), one: api + "/issues/comments", update: http.MethodPatch,
				author: "github-actions[bot]", fork: checked.Repository.Name != ours, failed: checked.Conclusion != "success",
			})
		}
	}
	return threads, err
}

func gitlab() ([]thread, error) {
	api, project := os.Getenv("CI_API_V4_URL"), os.Getenv("CI_MERGE_REQUEST_PROJECT_ID")
	var user struct{ Username string }
	if err := call(http.MethodGet, api+"/user", nil, &user); err != nil {
		return nil, err
	}
	notes := api + "/projects/" + project + "/merge_requests/" + os.Getenv("CI_MERGE_REQUEST_IID") + "/notes"
	return []thread{{
		list: notes, one: notes, update: http.MethodPut, author: user.Username,
		fork: os.Getenv("CI_MERGE_REQUEST_SOURCE_PROJECT_ID") != project, failed: os.Getenv("CI_JOB_STATUS") != "success",
	}}, nil
}

// body returns the comment for the report in a file. aggrun's own markdown keeps names and values from
// becoming links, mentions or commands. But a fork can replace the script that writes the report, and a
// cut can end within a code block. Such reports are indented, which makes all of them code.
func (t thread) body(path string) string {
	report := read(path)
	switch {
	case report == "":
		report = "There is no report of aggrun plan: see the log of the checks.\n"
	case t.fork || len(report) > maxReport:
		report = "    " + strings.NewReplacer("\r", "\n    ", "\n", "\n    ").Replace(report)
		if len(report) > maxReport {
			report = strings.ToValidUTF8(report[:maxReport], "") + "\n\nThe rest is in the log."
		}
	}
	if t.failed {
		report = "**The checks fail.** Their log has the results of vet and test too.\n\n" + report
	}
	return marker + "\n" + report
}

// read returns the start of a regular file, or "". A link could lead to a secret.
func read(path string) string {
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, maxReport+1)) // after an error, what was read is shown
	return string(text)
}

// post updates our comment, or adds it. Others can copy the marker, so the author counts too.
func (t thread) post(body string) error {
	const perPage = 100
	for page := 1; ; page++ {
		var comments []struct {
			ID     int64
			Body   string
			User   struct{ Login string }    // GitHub
			Author struct{ Username string } // GitLab
		}
		if err := call(http.MethodGet, fmt.Sprintf("%s?per_page=%d&page=%d", t.list, perPage, page), nil, &comments); err != nil {
			return err
		}
		for _, c := range comments {
			if strings.HasPrefix(c.Body, marker) && c.User.Login+c.Author.Username == t.author {
				return call(t.update, fmt.Sprintf("%s/%d", t.one, c.ID), map[string]string{"body": body}, new(any))
			}
		}
		if len(comments) < perPage {
			return call(http.MethodPost, t.list, map[string]string{"body": body}, new(any))
		}
	}
}

func call(method, address string, send map[string]string, answer any) error {
	var body []byte
	if send != nil {
		body, _ = json.Marshal(send) // strings cannot fail
	}
	request, err := http.NewRequest(method, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+os.Getenv("COMMENT_TOKEN"))
	request.Header.Set("Content-Type", "application/json")
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s: %s", method, address, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(answer)
}
