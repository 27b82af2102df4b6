package main

// This file presents a whole module to the apidiff library as one package.
//
// The library only looks into the types of the package that it compares, and matches all others by their import path
// and name. Given `type Plan = planner.Plan`, it would object if the internal package planner moved, but not if Plan
// lost a field. Once all types belong to one package, it treats internal types as it treats unexported ones: they may
// move or be renamed, but they have to keep whatever a program can reach through a public name.

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// These prefixes make a name such as spec.Load begin with a capital letter, since the library skips all other names.
// It goes through them in alphabetical order. Types come first, so that a function which now takes another type is
// reported as a change of that function, and not of the type.
const (
	typePrefix  = "Type "
	valuePrefix = "Value "
)

// mergedPath is the import path of the one package.
const mergedPath = "api"

// fromSource loads the dependencies from their source, too. Without NeedDeps, the go command would compile them.
const fromSource = packages.NeedName | packages.NeedModule | packages.NeedImports | packages.NeedDeps | packages.NeedSyntax | packages.NeedTypes

// loadAPI returns one package that exports the names of all public packages of the module in a folder.
func loadAPI(folder string) (*types.Package, error) {
	ours, err := packages.Load(&packages.Config{Mode: fromSource, Dir: folder}, "./...")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", folder, err)
	}
	if packages.PrintErrors(ours) > 0 || !slices.ContainsFunc(ours, isPublic) {
		return nil, fmt.Errorf("%s: want a module that compiles and has a public package", folder)
	}
	api := types.NewPackage(mergedPath, "api")
	for _, p := range ours {
		if isPublic(p) {
			exportNames(api, p)
		}
	}
	for p := range packages.Postorder(ours) {
		adoptTypes(api, p)
	}
	return api, nil
}

// exportNames declares the exported names of a package in api.
func exportNames(api *types.Package, p *packages.Package) {
	// This constant stands for the package itself, so that removing or renaming the package is a change too.
	marker := valuePrefix + "package " + shortPath(p)
	api.Scope().Insert(types.NewConst(token.NoPos, api, marker, types.Typ[types.String], constant.MakeString(p.Name)))

	for _, name := range p.Types.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		qualified := shortPath(p) + "." + name
		switch object := p.Types.Scope().Lookup(name).(type) {
		case *types.Const:
			api.Scope().Insert(types.NewConst(token.NoPos, api, valuePrefix+qualified, object.Type(), object.Val()))
		case *types.Var:
			api.Scope().Insert(types.NewVar(token.NoPos, api, valuePrefix+qualified, object.Type()))
		case *types.Func:
			api.Scope().Insert(types.NewFunc(token.NoPos, api, valuePrefix+qualified, object.Signature()))
		case *types.TypeName:
			api.Scope().Insert(types.NewTypeName(token.NoPos, api, typePrefix+qualified, object.Type()))
		}
	}
}

// adoptTypes moves the types that a package defines into api. From other modules it takes only the generic types,
// because the library would otherwise ignore their arguments, such as the Row of iter.Seq[Row].
func adoptTypes(api *types.Package, p *packages.Package) {
	for _, name := range p.Types.Scope().Names() {
		object := p.Types.Scope().Lookup(name)
		named, ok := object.Type().(*types.Named)
		if !ok || named.Obj() != object {
			continue
		}
		if isOurs(p) || named.TypeParams().Len() > 0 {
			// Every use of the type points to this one declaration, so overwriting it moves them all.
			*named.Obj() = *types.NewTypeName(token.NoPos, api, shortPath(p)+"."+name, named)
		}
	}
}

func isOurs(p *packages.Package) bool { return p.Module != nil && p.Module.Main }

// isPublic reports whether other modules can import a package.
func isPublic(p *packages.Package) bool {
	return p.Name != "main" && len(p.Syntax) > 0 && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal")
}

// shortPath returns the import path of a package, without the path of our own module.
func shortPath(p *packages.Package) string {
	if !isOurs(p) {
		return p.PkgPath
	}
	return strings.TrimPrefix(p.PkgPath, p.Module.Path+"/")
}
