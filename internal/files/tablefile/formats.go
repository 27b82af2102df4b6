package tablefile

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/lookup"
)

// otherFormats are the files that people mistake for a table, by their first bytes. Package textfile recognizes
// compressed files and newer workbooks.
var otherFormats = []struct{ begins, message string }{
	{"\xd0\xcf\x11\xe0", "the file is an Excel workbook; save the sheet as CSV"},
	{"PAR1\x15", "the file is in the Parquet format; export it as CSV"},
	{"SQLite format 3", "the file is an SQLite database; export the table as CSV"},
	{"version https://git-lfs", "the file is only a Git LFS pointer; fetch its content with git lfs pull"},
	{"<!DOCTYPE", webPage},
	{"<!doctype", webPage},
	{"<html", webPage},
}

const webPage = "the file is a web page, perhaps from a failed download; export the table as CSV"

// HeaderDoubt returns a sentence, without its full stop, if the names of a table's columns do not look like a header, and
// otherwise "". It explains why a table lacks a column.
func HeaderDoubt(t *lookup.Table) string {
	anyBegins := func(characters string) bool {
		return slices.ContainsFunc(t.Columns(), func(name string) bool { return strings.IndexAny(name, characters) == 0 })
	}
	switch {
	case anyBegins("{["):
		return "If the file is meant to be JSON, remove the comments and any other text around the values"
	case anyBegins("0123456789"):
		return "If the file has no header, add a first line with the names of the columns"
	}
	return ""
}

func refuseOtherFormats(head []byte) error {
	for _, f := range otherFormats {
		if bytes.HasPrefix(head, []byte(f.begins)) {
			return errors.New(f.message)
		}
	}
	return nil
}

var leadingComments = regexp.MustCompile(`^\s*((?:(?:(?://|#).*|/\*(?s:.*?)\*/)\s*)+)`)

// commentBeforeJSON returns the line of the first comment if a file begins with comments and then JSON, and otherwise 0.
func commentBeforeJSON(head []byte) int {
	match := leadingComments.FindSubmatchIndex(head)
	if match == nil || !csvrecords.IsJSON(head[match[1]:]) {
		return 0
	}
	return lineAt(head, match[2])
}
