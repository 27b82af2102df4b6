package tablefile

import (
	"bytes"
	"errors"
)

// otherFormats are the files that people mistake for a table, by their first bytes. Package jsonlines recognizes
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

func refuseOtherFormats(head []byte) error {
	for _, f := range otherFormats {
		if bytes.HasPrefix(head, []byte(f.begins)) {
			return errors.New(f.message)
		}
	}
	return nil
}
