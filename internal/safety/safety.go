// Package safety lets the table of aggregate functions say which of them a script may compute again. That table is public,
// and the decision concerns only aggrun's own audit, so it must not become an exported field. A function embeds a Decision
// under an unexported name instead, and IsSafe reads it from there.
package safety

// Decision says whether a backfill of a function needs no review. The zero value means that it needs one.
type Decision bool

// Safe is for a function whose result depends on nothing but the rows of its own window.
const Safe Decision = true

func (d Decision) decided() Decision { return d }

// IsSafe reports whether the Decision that a value embeds is Safe.
func IsSafe(v interface{ decided() Decision }) bool { return v.decided() == Safe }
