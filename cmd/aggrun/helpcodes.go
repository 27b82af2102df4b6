package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file explains the code of a finding, or of a warning on a result.

const helpWidth = 80

func explainCode(w io.Writer, code finding.Code) {
	help := finding.HelpFor(code)
	fmt.Fprintf(w, "%s\n\n%s\n", words.Wrap(string(code)+": "+help.Title, helpWidth), words.Wrap(help.Meaning, helpWidth))
	printBullets(w, "What to do", help.Remedies)
	printBullets(w, "If a result carries this warning", help.OnResult)
}

func printBullets(w io.Writer, heading string, items []string) {
	const bullet, indent = "  - ", "    "
	if len(items) > 0 {
		fmt.Fprintf(w, "\n%s:\n", heading)
	}
	for _, item := range items {
		fmt.Fprintln(w, bullet+strings.ReplaceAll(words.Wrap(item, helpWidth-len(indent)), "\n", "\n"+indent))
	}
}
