package finding

// The codes of problems that appear while records are decoded and results are encoded.
const (
	FieldTypeChanged  Code = "field-type-changed"
	FieldVanished     Code = "field-vanished"
	TimesInSeconds    Code = "times-in-seconds"
	TimesAncient      Code = "times-ancient"
	IntegersRounded   Code = "integers-rounded"
	StringsUnread     Code = "strings-unread"
	NamesAmbiguous    Code = "names-ambiguous"
	MessageAmbiguous  Code = "message-ambiguous"
	ValuesUnfit       Code = "values-unfit"
	UnexpectedValues  Code = "unexpected-values"
	DismissedReadable Code = "dismissed-readable"
	ListTooLarge      Code = "list-too-large"
	GroupsIndistinct  Code = "groups-indistinct"

	HistogramMisnamed    Code = "histogram-misnamed"
	HistogramBoundsMixed Code = "histogram-bounds-mixed"
)

var decoding = []Kind{
	{FieldTypeChanged, Warning, "A field is no longer a number", "A field that was aggregated has a different type in recent records, so its statistics are null or cover only some records. If `fields` lists it by name, these records cannot be used at all.", "Have the producer write numbers, or check whether the sensor is offline.\n" +
		"If a number has become an array, add `\"*[:]\"` to `fields`, and if it has become a boolean, set `booleans`.\n" +
		"If another type is intended, remove the field from `fields` if it is listed there, and add it to `exclude_fields` if it is still selected. Convert it with `derive` if you need its values."},
	{FieldVanished, Warning, "A field has vanished from the records", "A field that the spec names was in nearly every record of a topic and is now in none, or the records have a similar name in its place. Conditions on the field are false, its statistics are null, and grouping by it puts all records into one group.", "If the field was renamed, use the new name from the message, or `old ?? new` to read both. Otherwise fix the producer. Then backfill the affected windows.\n" +
		"If the field is optional, or only some lines of text have it, give it a default with `??`.\n" +
		"If the similar name belongs to another field, list that one in `exclude_fields`, or wait for a record that has the field."},
	{UnexpectedValues, Warning, "Records do not meet the expectations", "A condition in `source.expect` is false or missing for some records, or reads a value of the wrong type. These records are counted as usual, and the results that contain them carry the warning `unexpected-values`. The code is also used if a condition does not fit the schema, and as a note if the earlier records of an open window cannot be checked.", "Look at the record that the message names. Fix the producer, or change the spec so that it reads such records as they are meant. Then run a backfill with `--overwrite`."},
	{DismissedReadable, Warning, "A dismissed record can be read", "`source.dismiss` lists a record that can be read, so the entry has no effect. Either the spec has changed, the position is wrong, or the topic was recreated. A record that `max_future` or `max_groups` rejects cannot be dismissed.", "Correct or remove the entry. If the record was sent again, leave one of the two out with `where`, and run a backfill with `--overwrite`."},
	{TimesInSeconds, Warning, "Times from Kafka Connect are read in seconds", "The spec reads fields whose `connect.name` identifies them as times. aggrun converts them to seconds, while other consumers see the stored unit.", "If the spec expects days, milliseconds, microseconds or nanoseconds, adjust its conversion factors and thresholds."},
	{TimesAncient, Warning, "Event times are decades in the past", "Records have event times that are decades old, so they fall into equally old windows or are late.", "Check the producer's clock, as well as the field and unit in `time`. If some records have a placeholder such as 0, leave them out with `where`, as the message shows for most formats. No action is needed if the records really are that old."},
	{IntegersRounded, Warning, "Large integers are rounded in results", "Results are doubles, which cannot represent every integer beyond 2^53. If `sink.types` declares such a value as `long`, its result carries this code as a warning, and so does the result of a counter with such samples. The function `number` rounds such integers too, so different ids can count as one.", "Put ids in `group_by` without converting them, which keeps them exact. For times in nanoseconds, subtract a constant first."},
	{StringsUnread, Warning, "A string cannot be converted", "`number`, `duration` or `epoch` gives a missing value for a string that has a digit, such as `12ms` for `number`, and the spec has no default for it. Only `aggrun eval` and `aggrun plan` report this.", "Change the expression so that it reads the string, or give it a default with `??`. To mark the affected results of a running pipeline, require the value in `source.expect`."},
	{NamesAmbiguous, Warning, "Two fields can have the same name in results", "The names of two fields differ only by a plus or minus sign. The second field is given a distinct name only in results that contain both.", "Rename one of the fields with `map`."},
	{ValuesUnfit, Warning, "A value does not fit its type in the sink", "A group or a result has a value that its type in `sink.types` cannot hold, such as 2.5 for `long`. The value is written as null, and the result carries the warning `values-missing`.", "Choose a type that holds all values, or convert them in the spec. Then run a backfill with `--overwrite` to write the affected results again."},
	{ListTooLarge, Warning, "A list or an array is too large for a result", "A result might not fit in a Kafka record, because the strings in a list are too long, or because the arrays that `[:]` selects have too many elements. The list, or the longest arrays, are written as null, and the result carries the warning `values-missing`.", "Lower the limit of the list, or collect shorter strings. For arrays, divide the operations or the arrays among several pipelines, or use an Avro sink. Then run a backfill with `--overwrite` to write the affected results again."},
	{GroupsIndistinct, Warning, "Two groups are written with the same values", "`sink.types` gives two groups of a window the same values, as it does with the number `1` and the string `\"1\"`. They remain separate results with different keys, but a database that upserts by the group fields keeps only one of them.", "Group by a derived field that has a single type, or have the producers agree on one type."},
	{MessageAmbiguous, Warning, "Protobuf records may be read as the wrong message", "Protobuf clients disagree on whether message indexes include map fields, so the indexes in some records could refer to either of two messages.", "Declare nested messages before the map fields, or at the top level of the file."},
	{HistogramMisnamed, Warning, "The filter does not match the rows of an OTLP histogram", "`where` tests for the name of a histogram or a summary, but the names of its rows end in `_count`, `_sum` and `_bucket`.", "Use the full row names, including the suffix, in `where`."},
	{HistogramBoundsMixed, Warning, "OTLP histograms with different bounds are added up", "A group contains histogram series with different bucket bounds, so the counts are too low in the buckets that they do not share.", "Configure all the producers with the same bounds, keep the series apart with `group_by`, or select the shared bounds with `where`."},
}
