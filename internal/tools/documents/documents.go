// Package documents parses the Markdown pages of this repository, so that tests can check the specs, commands and links
// in them. Pages returns all pages, and places.go records where each documented command is tested. The package is used
// by documents_test.go in the root of the module and in cmd/aggrun.
package documents

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// Page is a document.
type Page struct {
	Path string // from the root of the repository, with slashes
	Text string
}

// Block is what stands between two fences of a page.
type Block struct {
	Line   int    // of the fence above it
	Kind   string // what the fence says: sh, yaml, json, toml or nothing
	Text   string
	File   string // the name of a file that the paragraph above the block gives it; "": none
	Output bool   // it follows a block of commands at once, and so shows what they print
}

// Pages returns all documents. root is the folder of the repository.
func Pages(root string) (pages []Page, err error) {
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "examples/*/README.md", ".ci/README.md"} {
		paths, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			return nil, err
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			inner, err := filepath.Rel(root, path)
			if err != nil {
				return nil, err
			}
			pages = append(pages, Page{filepath.ToSlash(inner), string(text)})
		}
	}
	return pages, nil
}

var (
	fences = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	named  = regexp.MustCompile("`([\\w./-]+\\.(?:yaml|jsonl|json|toml|conf|cue|csv|txt))`")
)

// Blocks returns what the page shows between fences.
func (p Page) Blocks() (blocks []Block) {
	end := 0
	for _, at := range fences.FindAllStringSubmatchIndex(p.Text, -1) {
		b := Block{Line: 1 + strings.Count(p.Text[:at[0]], "\n"), Kind: p.Text[at[2]:at[3]], Text: p.Text[at[4]:at[5]]}
		above := strings.TrimSpace(p.Text[end:at[0]])
		b.Output = above == "" && len(blocks) > 0 && blocks[len(blocks)-1].Kind == "sh"
		if name := named.FindStringSubmatch(above[strings.LastIndex(above, "\n")+1:]); name != nil && b.Kind != "sh" {
			b.File = name[1]
		}
		blocks, end = append(blocks, b), at[1]
	}
	return blocks
}

// Prose returns the page without what it shows as code.
func (p Page) Prose() string {
	return regexp.MustCompile("`[^`\n]*`").ReplaceAllString(fences.ReplaceAllString(p.Text, ""), "")
}

var comment = regexp.MustCompile(`(?m)(^|\s)#.*$`)

// Commands returns the command lines of a block for the shell. Comments and what is only set by
// export are left out.
func (b Block) Commands() (lines []string) {
	if b.Kind != "sh" {
		return nil
	}
	text := comment.ReplaceAllString(strings.ReplaceAll(b.Text, "\\\n", " "), "")
	for line := range strings.Lines(text) {
		if line = strings.Join(strings.Fields(line), " "); line != "" && !strings.HasPrefix(line, "export AGGRUN_") {
			lines = append(lines, line)
		}
	}
	return lines
}
