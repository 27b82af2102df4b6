// Package mistake says as data what an error in a spec is about, so that code which reacts to an error never has to read
// its message.
package mistake

// Kind is a kind of mistake that some code reacts to. All other mistakes have the zero Kind.
type Kind uint8

// These are the kinds, each with what its subject is.
const (
	AbsentField    Kind = iota + 1 // a name that no source topic has
	AbsentKeyField                 // a name that the keys do not have
	EmptyGlob                      // a glob that matches nothing, not even a field of another type
	BareField                      // a field that an aggregate names outside of any aggregate function
	QuotedValue                    // the same message without the value that it shows from a record
)

// Mistake is the kind and the subject of an error.
type Mistake struct {
	Kind          Kind
	Subject       string
	BesideCounter bool // the expression with the mistake also calls increase, rate or delta
}
