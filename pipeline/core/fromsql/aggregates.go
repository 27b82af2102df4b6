package fromsql

// This file translates aggregate functions, with DISTINCT and FILTER.

// count reads what follows "COUNT(".
func (p *parser) count(at token) term {
	if p.accept("DISTINCT") {
		p.habit(at, "COUNT(DISTINCT ...)")
		args := p.list(")")
		if len(args) != 1 {
			return p.refuse(at, "COUNT(DISTINCT a, b)", `To count combinations, join the values, as in count_distinct(concat(a, "/", b)).`)
		}
		return p.aggregate("count_distinct", numeric, args)
	}
	var args []term
	if p.accept("*", ")") {
		p.habit(at, "COUNT(*)")
	} else {
		args = p.list(")")
	}
	if at.text != "count" {
		p.habit(at, at.text)
	}
	countsRecords := len(args) == 0 || len(args) == 1 && args[0].constant
	if !countsRecords {
		return p.aggregate("count", numeric, args)
	}
	if c, ok := p.filter(); ok {
		return p.inResult(call("count_if", numeric, c))
	}
	return p.inResult(call("count", numeric))
}

// percentile reads what follows "PERCENTILE_CONT(".
func (p *parser) percentile(at token) term {
	p.habit(at, at.text)
	fraction := p.expression()
	p.expect(")", "WITHIN", "GROUP", "(", "ORDER", "BY")
	x := p.expression()
	p.accept("ASC")
	p.expect(")")
	return p.aggregate("quantile", numeric, []term{x, fraction, stringOf("r7")})
}

// aggregate returns a call, after it has read the FILTER that may follow. Aggregate functions ignore missing values, so
// it is enough to make the first argument missing in the other records.
func (p *parser) aggregate(name string, gives kind, args []term) term {
	if c, ok := p.filter(); ok {
		args[0] = choice(c, args[0], nothing)
	}
	return p.inResult(call(name, gives, args...))
}

func (p *parser) filter() (c term, ok bool) {
	at := p.peek()
	if !p.accept("FILTER", "(", "WHERE") {
		return c, false
	}
	p.habit(at, "FILTER (WHERE ...)")
	c = p.expression()
	p.expect(")")
	return c, true
}

// inResult replaces a call by its name, in an expression over a result.
func (p *parser) inResult(t term) term {
	if p.results == nil {
		return t
	}
	if name := p.results(t.text); name != "" {
		t.text = name
	}
	return t
}
