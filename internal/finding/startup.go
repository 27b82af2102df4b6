package finding

// The codes of what startup refuses or warns about.
const (
	InvalidSpec Code = "invalid-spec"
)

var startup = []Kind{
	{InvalidSpec, Error, "The spec cannot be read, or its values do not fit together.", "Fix it as the message says. `aggrun vet` reports the same."},
}
