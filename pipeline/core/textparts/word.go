package textparts

// Word returns word i of a line, where 0 is the first and -1 the last. White space separates words. A word that begins
// with a quote or a bracket ends at the matching mark, and is returned without the two marks:
//
//	sshd[7]: [a [b]][c] "d \" e"     has the words     sshd[7]:     a [b]     c     d \" e
//
// If a mark is never closed, nobody knows where the later words begin. They are missing, and so are all that are
// counted from the end.
func (m *Marks) Word(line []byte, i int) []byte {
	rest := skipSpaces(withoutBOM(line))
	if i < 0 {
		i += countWords(rest)
	}
	rest, at := m.seek(rest, i)
	for ; at <= i && len(rest) > 0; at++ {
		word, after := cutWord(rest)
		rest = skipSpaces(after)
		m.note(at+1, rest)
		if at == i {
			return word
		}
	}
	return nil
}

// countWords returns the number of words in s, which does not begin with white space, or 0 if a mark is never closed.
func countWords(s []byte) (n int) {
	for ; len(s) > 0; n++ {
		word, after := cutWord(s)
		if word == nil {
			return 0
		}
		s = skipSpaces(after)
	}
	return n
}

// cutWord splits s after the word with which it begins. Both results are nil if that word is never closed.
func cutWord(s []byte) (word, rest []byte) {
	switch s[0] {
	case '"':
		return cutQuoted(s)
	case '[':
		return cutBracketed(s)
	}
	return cutAtSpace(s)
}

func cutBracketed(s []byte) (inside, rest []byte) {
	depth := 0
	for i, c := range s {
		switch c {
		case '[':
			depth++
		case ']':
			depth--
		}
		if depth == 0 {
			return s[1:i], s[i+1:]
		}
	}
	return nil, nil
}
