package fromsql

// This file translates CAST(x AS type) and x::type.

// cast reads what follows "CAST(".
func (p *parser) cast(at token) term {
	p.habit(at, at.text)
	x := p.expression()
	p.expect("AS")
	x = p.converted(at, x)
	p.expect(")")
	return x
}

// converted reads a type, and converts x to it.
func (p *parser) converted(at token, x term) term {
	name := p.take()
	p.accept("PRECISION")
	var sizes []term
	if p.accept("(") {
		sizes = p.list(")")
	}
	isDecimal := name.is("DECIMAL", "NUMERIC")
	switch {
	case x.kind == null:
		return x
	case name.is("INT", "INTEGER", "BIGINT", "SMALLINT", "TINYINT", "INT2", "INT4", "INT8", "INT64"):
		return p.asInteger(x)
	case isDecimal && len(sizes) > 0:
		rounded := call("round", numeric, append([]term{p.asNumber(x)}, sizes[1:]...)...)
		rounded.fraction = true
		return rounded
	case isDecimal, name.is("DOUBLE", "REAL", "FLOAT", "FLOAT4", "FLOAT8", "FLOAT64"):
		x = p.asNumber(x)
		x.fraction = true
		return x
	case name.is("TEXT", "VARCHAR", "STRING"):
		return p.asText(x, sizes)
	case name.is("BOOLEAN", "BOOL"):
		return p.refuse(at, "a cast to "+name.text, `Compare the value instead, as in x != 0 or x == "true".`)
	case name.is("DATE", "TIME", "TIMESTAMP", "TIMESTAMPTZ", "DATETIME"):
		return p.refuse(at, "a cast to "+name.text, "Times are numbers of seconds. epoch(s) converts a string, and a "+
			"window of 1d groups records by their day.")
	}
	return p.refuse(at, "a cast to "+name.text, "Values are numbers, strings and conditions. Convert them with number(s) and string(x).")
}

func (p *parser) asNumber(x term) term {
	switch {
	case x.kind == numeric:
		return x
	case x.kind == condition:
		return choice(x, integerOf(1), choice(negated(x), integerOf(0), nothing))
	case x.kind == unknown && p.castsNumbers:
		return arithmetic(x, "*", integerOf(1), bindsProduct)
	}
	p.note("number gives a missing value for anything that is not a number or a date, and not 0 or an error.")
	return call("number", numeric, x)
}

// asInteger does not pass a field to number, because booleans are often cast to integers, and number would silently make
// them missing. A string that trunc cannot read is reported.
func (p *parser) asInteger(x term) term {
	switch x.kind {
	case condition:
		return p.asNumber(x)
	case textual:
		x = p.asNumber(x)
	case unknown:
		p.note("If %s is a string, write number(%[1]s) in its place.", x.text)
	}
	p.note("trunc drops the fraction, as a cast does in Flink and SQLite; PostgreSQL and DuckDB round instead. " +
		"The result is a double, which is exact up to 2^53.")
	return call("trunc", numeric, x)
}

func (p *parser) asText(x term, sizes []term) term {
	if x.kind != textual {
		p.note("string writes whole numbers without a point, and booleans as true and false.")
		x = call("string", textual, x)
	}
	if len(sizes) > 0 {
		return call("substring", textual, x, integerOf(0), sizes[0])
	}
	return x
}
