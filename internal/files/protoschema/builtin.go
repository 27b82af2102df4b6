package protoschema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
)

// This file has the imports that need no file. Confluent's serializers register no reference for them,
// since its registry has them built in.

// standard finds the files of google/protobuf.
var standard = protocompile.WithStandardImports(protocompile.CompositeResolver{})

// commonTypes are the declarations of the files in google/type.
var commonTypes = map[string]string{
	"calendar_period": enum("CalendarPeriod", "CALENDAR_PERIOD_UNSPECIFIED DAY WEEK FORTNIGHT MONTH QUARTER HALF YEAR"),
	"color":           imports("wrappers") + message("Color", "float red, float green, float blue, google.protobuf.FloatValue alpha"),
	"date":            message("Date", "int32 year, int32 month, int32 day"),
	"datetime": imports("duration") + `message DateTime {
		int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7;
		oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; }
	}` + message("TimeZone", "string id, string version"),
	"dayofweek":      enum("DayOfWeek", "DAY_OF_WEEK_UNSPECIFIED MONDAY TUESDAY WEDNESDAY THURSDAY FRIDAY SATURDAY SUNDAY"),
	"decimal":        message("Decimal", "string value"),
	"expr":           message("Expr", "string expression, string title, string description, string location"),
	"fraction":       message("Fraction", "int64 numerator, int64 denominator"),
	"interval":       imports("timestamp") + message("Interval", "google.protobuf.Timestamp start_time, google.protobuf.Timestamp end_time"),
	"latlng":         message("LatLng", "double latitude, double longitude"),
	"localized_text": message("LocalizedText", "string text, string language_code"),
	"money":          message("Money", "string currency_code, int64 units, int32 nanos"),
	"month":          enum("Month", "MONTH_UNSPECIFIED JANUARY FEBRUARY MARCH APRIL MAY JUNE JULY AUGUST SEPTEMBER OCTOBER NOVEMBER DECEMBER"),
	"phone_number": `message PhoneNumber {
		oneof kind { string e164_number = 1; ShortCode short_code = 2; }
		string extension = 3;` + message("ShortCode", "string region_code, string number") + "}",
	"postal_address": message("PostalAddress", "int32 revision, string region_code, string language_code, string postal_code, string sorting_code, "+
		"string administrative_area, string locality, string sublocality, repeated string address_lines, repeated string recipients, string organization"),
	"quaternion": message("Quaternion", "double x, double y, double z, double w"),
	"timeofday":  message("TimeOfDay", "int32 hours, int32 minutes, int32 seconds, int32 nanos"),
}

// optionFolders have files that are imported for their options, which are not read. So an empty file
// stands in for each.
var optionFolders = []string{"confluent/", "google/api/", "buf/validate/"}

func builtIn(name string) (text string, ok bool) {
	const syntax = `syntax = "proto3"; `
	switch name {
	case "confluent/type/decimal.proto":
		return syntax + "package confluent.type; " + message("Decimal", "bytes value, uint32 precision, int32 scale"), true
	case "confluent/type/variant.proto":
		return syntax + "package confluent.type; " + message("Variant", "bytes metadata, bytes value"), true
	case "confluent/types/decimal.proto":
		return syntax + `import public "confluent/type/decimal.proto";`, true
	}
	if short, found := strings.CutPrefix(name, "google/type/"); found {
		text, ok = commonTypes[strings.TrimSuffix(short, ".proto")]
		return syntax + "package google.type; " + text, ok
	}
	return syntax, slices.ContainsFunc(optionFolders, func(folder string) bool { return strings.HasPrefix(name, folder) })
}

func imports(name string) string { return `import "google/protobuf/` + name + `.proto"; ` }

// message declares a message whose fields are numbered from 1.
func message(name, fields string) string {
	return "message " + name + numbered(strings.Split(fields, ","), 1)
}

// enum declares an enum whose symbols are numbered from 0.
func enum(name, symbols string) string { return "enum " + name + numbered(strings.Fields(symbols), 0) }

func numbered(members []string, first int) string {
	for i, m := range members {
		members[i] = fmt.Sprintf("%s = %d;", m, first+i)
	}
	return " { " + strings.Join(members, " ") + " } "
}
