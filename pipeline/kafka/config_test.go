package kafka

import (
	"reflect"
	"testing"
	"time"
)

// A field that supervised forgets would be ignored without any error.
func TestEachSettingReachesTheSupervisor(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Config]()) {
		if field.Name == "Reloads" || field.Name == "OnStop" { // Run passes on the first, and the second is tested below.
			continue
		}
		var cfg Config
		setSomehow(reflect.ValueOf(&cfg).Elem().FieldByIndex(field.Index))
		converted := cfg.supervised()
		if got := reflect.ValueOf(converted).FieldByName(field.Name); !got.IsValid() || got.IsZero() {
			t.Errorf("%s is not passed on", field.Name)
		}
	}
	for onStop, want := range map[OnStop][2]bool{"": {}, OnStopLivez: {}, OnStopExit: {true, false}, OnStopContinue: {false, true}} {
		if got := (Config{OnStop: onStop}).supervised(); [2]bool{got.ExitsOnStop, got.StaysLive} != want {
			t.Errorf("with %q, ExitsOnStop is %t and StaysLive is %t", onStop, got.ExitsOnStop, got.StaysLive)
		}
	}
}

// setSomehow gives v a value that is not zero.
func setSomehow(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	case reflect.Int64:
		v.SetInt(1)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
	case reflect.Func:
		v.Set(reflect.MakeFunc(v.Type(), func([]reflect.Value) []reflect.Value { return nil }))
	default:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		} else {
			setSomehow(v.Field(0))
		}
	}
}
