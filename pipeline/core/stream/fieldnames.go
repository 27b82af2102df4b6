package stream

// FieldNames is the path of a column of the form Number, in which the decoder of line protocol stores a hash of the
// names of a line's fields. Only deduplication reads it, and a spec cannot name it.
const FieldNames = "$field_names"
