package textparts

import (
	"bytes"
	"unicode/utf8"
)

// IsSeparator reports whether s can separate the cells of CSV: it is one character, and no quote or line break.
func IsSeparator(s []byte) bool {
	c, size := utf8.DecodeRune(s)
	return size == len(s) && c != utf8.RuneError && c != '"' && c != '\r' && c != '\n'
}

// CSV returns cell i of one row of RFC 4180, where 0 is the first and -1 the last. Beyond that standard, a cell may have
// spaces around its quotes, and a quote in the middle of a bare cell is an ordinary character.
//
// A cell is broken if its quote is never closed, or if text follows the closing quote. That cell and the later ones are
// missing, and so are all that are counted from the end.
func (m *Marks) CSV(line []byte, i int, separator []byte) []byte {
	if !IsSeparator(separator) {
		return nil
	}
	rest := bytes.TrimSuffix(withoutBOM(line), []byte("\n"))
	rest = bytes.TrimSuffix(rest, []byte("\r"))
	if i < 0 {
		i += countCells(rest, separator)
	}
	rest, at := m.seek(rest, i)
	for ; at < i && rest != nil; at++ {
		_, rest, _ = cutCell(rest, separator)
		m.note(at+1, rest)
	}
	if i < 0 || rest == nil {
		return nil
	}
	cell, rest, isEscaped := cutCell(rest, separator)
	m.note(i+1, rest)
	if isEscaped {
		return bytes.ReplaceAll(cell, []byte(`""`), []byte(`"`))
	}
	return cell
}

// countCells returns the number of cells in a row, or 0 if one is broken.
func countCells(row, separator []byte) (n int) {
	for ; row != nil; n++ {
		cell, rest, _ := cutCell(row, separator)
		if cell == nil {
			return 0
		}
		row = rest
	}
	return n
}

// cutCell splits a row after its first cell. rest is nil after the last cell, and both are nil if the cell is broken.
// isEscaped says that the quotes within the cell are still doubled.
func cutCell(row, separator []byte) (cell, rest []byte, isEscaped bool) {
	quoted := skipPadding(row, separator)
	if !startsWith(quoted, '"') {
		cell, rest, _ = bytes.Cut(row, separator)
		return cell, rest, false
	}
	end := 1
	for {
		distance := bytes.IndexByte(quoted[end:], '"')
		if distance < 0 {
			return nil, nil, false
		}
		end += distance
		if !startsWith(quoted[end+1:], '"') {
			break
		}
		isEscaped = true
		end += len(`""`)
	}
	stray, rest, _ := bytes.Cut(skipPadding(quoted[end+1:], separator), separator)
	if len(stray) > 0 {
		return nil, nil, false
	}
	return quoted[1:end], rest, isEscaped
}

// skipPadding skips spaces, unless they separate the cells.
func skipPadding(s, separator []byte) []byte {
	for startsWith(s, ' ') && separator[0] != ' ' {
		s = s[1:]
	}
	return s
}
