package main

// This file compares the type parameters of generic functions, which the apidiff library ignores.

import (
	"go/types"
	"strings"
)

// narrowedFunctions describes the functions that no longer take all type arguments that they took before.
func narrowedFunctions(before, after *types.Package) (messages []string) {
	for _, name := range before.Scope().Names() {
		old, wasFunction := before.Scope().Lookup(name).(*types.Func)
		now, isFunction := after.Scope().Lookup(name).(*types.Func)
		if wasFunction && isFunction && !allowsAll(old.Signature().TypeParams(), now.Signature().TypeParams()) {
			messages = append(messages, strings.TrimPrefix(name, valuePrefix)+": changed its type parameters, and refuses types that it took")
		}
	}
	return messages
}

func allowsAll(old, now *types.TypeParamList) bool {
	if old.Len() != now.Len() {
		return false
	}
	for i := range old.Len() {
		constraint := now.At(i).Underlying().(*types.Interface)
		// The two modules share no named type, so a constraint that mentions one can only be compared as text.
		isUnchanged := old.At(i).Underlying().String() == constraint.String()
		if !isUnchanged && !types.Satisfies(old.At(i), constraint) {
			return false
		}
	}
	return true
}
