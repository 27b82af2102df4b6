package stored

import (
	"encoding"
	"encoding/hex"
	"fmt"
	"math"
	"reflect"
	"strconv"
)

// This file converts values to the maps, slices and scalars of encoding/json, and back.

// textual and binary are types that have a stored form of their own, such as a time or a random generator.
type (
	textual interface {
		encoding.TextMarshaler
		encoding.TextUnmarshaler
	}
	binary interface {
		encoding.BinaryMarshaler
		encoding.BinaryUnmarshaler
	}
)

// field returns a field of a struct in a form that can be read and set, even if it is unexported.
func field(of reflect.Value, i int) reflect.Value {
	f := of.Field(i)
	return reflect.NewAt(f.Type(), f.Addr().UnsafePointer()).Elem()
}

// toTree converts a value, which must be addressable.
func toTree(v reflect.Value) (any, error) {
	switch own := v.Addr().Interface().(type) {
	case textual:
		text, err := own.MarshalText()
		return string(text), err
	case binary:
		data, err := own.MarshalBinary()
		return hex.EncodeToString(data), err
	}
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return v.Bool(), nil
	case kind == reflect.String:
		return v.String(), nil
	case v.CanInt():
		return v.Int(), nil
	case v.CanUint():
		return v.Uint(), nil
	case v.CanFloat() && (math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0)):
		return fmt.Sprint(v.Float()), nil
	case v.CanFloat():
		return v.Float(), nil
	case kind == reflect.Struct:
		return structToTree(v)
	case kind != reflect.Array && v.IsZero():
		return nil, nil
	case kind == reflect.Pointer:
		return toTree(v.Elem())
	case kind == reflect.Slice || kind == reflect.Array:
		return listToTree(v)
	case kind == reflect.Map && (v.Len() == 0 || v.Type().Key().Kind() == reflect.String):
		return mapToTree(v)
	}
	return nil, fmt.Errorf("a %v cannot be stored", v.Type())
}

func structToTree(v reflect.Value) (any, error) {
	fields := map[string]any{}
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if v.Field(i).IsZero() || f.Tag.Get("stored") == "-" {
			continue
		}
		tree, err := toTree(field(v, i))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		fields[f.Name] = tree
	}
	return fields, nil
}

func listToTree(v reflect.Value) (any, error) {
	list := make([]any, v.Len())
	for i := range list {
		tree, err := toTree(v.Index(i))
		if err != nil {
			return nil, err
		}
		list[i] = tree
	}
	return list, nil
}

func mapToTree(v reflect.Value) (any, error) {
	entries := map[string]any{}
	for key, value := range v.Seq2() {
		addressable := reflect.New(value.Type()).Elem()
		addressable.Set(value)
		tree, err := toTree(addressable)
		if err != nil {
			return nil, err
		}
		entries[key.String()] = tree
	}
	return entries, nil
}

// fromTree sets a value, which must be zero.
func fromTree(tree any, v reflect.Value) error {
	if tree == nil {
		return nil
	}
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		return fromTree(tree, v.Elem())
	}
	list, isList := tree.([]any)
	members, isObject := tree.(map[string]any)
	switch kind := v.Kind(); {
	case isList && kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), len(list), len(list)))
		return listFromTree(list, v)
	case isList && kind == reflect.Array && v.Len() == len(list):
		return listFromTree(list, v)
	case isObject && kind == reflect.Struct:
		return structFromTree(members, v)
	case isObject && kind == reflect.Map:
		return mapFromTree(members, v)
	case isList || isObject:
		return fmt.Errorf("what is stored does not fit a %v", v.Type())
	}
	return fromText(fmt.Sprint(tree), v)
}

func fromText(text string, v reflect.Value) error {
	switch own := v.Addr().Interface().(type) {
	case textual:
		return own.UnmarshalText([]byte(text))
	case binary:
		data, err := hex.DecodeString(text)
		if err != nil {
			return err
		}
		return own.UnmarshalBinary(data)
	}
	switch {
	case v.Kind() == reflect.String:
		v.SetString(text)
		return nil
	case v.Kind() == reflect.Bool:
		b, err := strconv.ParseBool(text)
		v.SetBool(b)
		return err
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		v.SetInt(n)
		return err
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
		return err
	case v.CanFloat():
		x, err := strconv.ParseFloat(text, v.Type().Bits())
		v.SetFloat(x)
		return err
	}
	return fmt.Errorf("%q does not fit a %v", text, v.Type())
}

func listFromTree(list []any, v reflect.Value) error {
	for i, tree := range list {
		if err := fromTree(tree, v.Index(i)); err != nil {
			return err
		}
	}
	return nil
}

func structFromTree(members map[string]any, v reflect.Value) error {
	for name, tree := range members {
		f, ok := v.Type().FieldByName(name)
		if !ok || len(f.Index) > 1 {
			return fmt.Errorf("%v has no field %s", v.Type(), name)
		}
		if err := fromTree(tree, field(v, f.Index[0])); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	if r, ok := v.Addr().Interface().(Restorer); ok {
		r.Restore()
	}
	return nil
}

func mapFromTree(members map[string]any, v reflect.Value) error {
	v.Set(reflect.MakeMap(v.Type()))
	for key, tree := range members {
		value := reflect.New(v.Type().Elem()).Elem()
		if err := fromTree(tree, value); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		v.SetMapIndex(reflect.ValueOf(key).Convert(v.Type().Key()), value)
	}
	return nil
}
