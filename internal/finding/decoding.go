package finding

// The codes of problems that appear while records are decoded and results are encoded.
const (
	FieldTypeChanged Code = "field-type-changed"
)

var decoding = []Kind{
	{FieldTypeChanged, Warning, "A field is no longer a number", "A field that was aggregated has another type in recent records, so its statistics are null or cover only some records.", "Change the type back in the producer. If the change is intended, convert the field with `derive`, or exclude it."},
}
