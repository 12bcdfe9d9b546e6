package vet

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// A message declares its protocol and its reply by embedding markers, such as actor.MessageOf. If
// one is missing, the compiler reports a failed type inference or a missing unexported method,
// and names neither the marker nor the fix. This file explains such errors.
//
// It isn't an analyzer, because it runs only on packages that don't compile. Their type information
// has gaps, so any type here may be nil or invalid.

// marker describes a struct that messages embed.
type marker struct {
	name    string
	problem string // what is wrong with a message that lacks the marker
	// placeholder stands for the marker's type argument if that is unknown, and meaning explains it.
	placeholder, meaning string
}

// markers maps the method that each marker provides to that marker. Looking for these methods
// covers every interface and constraint that requires a marker, whichever function uses it.
var markers = map[string]marker{
	"actor.messageOf": {"actor.MessageOf", "doesn't declare its protocol", "M", "the receiver's message type"},
	"actor.returns":   {"actor.Returns", "doesn't declare its reply", "R", "the type of the reply"},
	"stream.yields":   {"stream.Yields", "doesn't declare its stream", "T", "the type of the stream's elements"},
}

// markerSearch collects the reports about one package.
type markerSearch struct {
	*program // has no indexes, because building them needs complete type information
	reports  []Report
}

// missingMarkers reports the places where pkg uses a struct that lacks a required marker.
func missingMarkers(pkg *packages.Package) []Report {
	if len(pkg.TypeErrors) == 0 || pkg.TypesInfo == nil {
		return nil
	}
	s := markerSearch{program: &program{Info: pkg.TypesInfo, pkg: pkg.Types, fset: pkg.Fset, home: pkg.PkgPath}}
	if pkg.Module != nil {
		s.home = pkg.Module.Path
	}
	for _, file := range pkg.Syntax {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			s.visit(n, stack)
			return true
		})
	}
	return s.reports
}

// visit checks the operands of n that must implement an interface. stack holds the nodes around n.
func (s *markerSearch) visit(n ast.Node, stack []ast.Node) {
	switch n := n.(type) {
	case *ast.CallExpr:
		s.visitCall(n)
	case *ast.AssignStmt:
		for i := range min(len(n.Lhs), len(n.Rhs)) {
			s.require(s.TypeOf(n.Lhs[i]), nil, n.Rhs[i])
		}
	case *ast.ValueSpec:
		s.require(s.TypeOf(n.Type), nil, n.Values...)
	case *ast.CompositeLit:
		if slice, ok := underlying(s.TypeOf(n)).(*types.Slice); ok {
			s.require(slice.Elem(), nil, n.Elts...)
		}
	case *ast.TypeAssertExpr:
		s.require(s.TypeOf(n.X), nil, n.Type)
	case *ast.TypeSwitchStmt:
		for guard := range nodes[*ast.TypeAssertExpr](n.Assign) {
			for _, clause := range n.Body.List {
				if guard.Type == nil {
					s.require(s.TypeOf(guard.X), nil, clause.(*ast.CaseClause).List...)
				}
			}
		}
	case *ast.ReturnStmt:
		if f := s.innermostFunction(stack); f != nil && f.Results().Len() == len(n.Results) {
			for i, result := range n.Results {
				s.require(f.Results().At(i).Type(), nil, result)
			}
		}
	}
}

func (s *markerSearch) innermostFunction(stack []ast.Node) (f *types.Signature) {
	for _, n := range stack {
		switch n := n.(type) {
		case *ast.FuncDecl:
			f, _ = s.TypeOf(n.Name).(*types.Signature)
		case *ast.FuncLit:
			f, _ = s.TypeOf(n).(*types.Signature)
		}
	}
	return f
}

// visitCall checks the type arguments and the arguments of a call.
func (s *markerSearch) visitCall(call *ast.CallExpr) {
	f, typeArguments := s.declaredSignature(call)
	if f == nil || len(typeArguments) > f.TypeParams().Len() {
		return
	}
	known := bindings{}
	for i, argument := range typeArguments {
		known.infer(f.TypeParams().At(i), s.TypeOf(argument), maxCallDepth)
	}
	parameters := parameterTypes(f, len(call.Args))
	for i, parameter := range parameters {
		known.infer(parameter, s.TypeOf(call.Args[i]), maxCallDepth)
	}
	for i, argument := range typeArguments {
		s.require(f.TypeParams().At(i), known, argument)
	}
	for i, parameter := range parameters {
		s.require(parameter, known, call.Args[i])
	}
}

// declaredSignature returns the signature of the called function, with its type parameters, and the
// explicit type arguments of the call. The signature is nil if it is unknown.
func (s *markerSearch) declaredSignature(call *ast.CallExpr) (f *types.Signature, typeArguments []ast.Expr) {
	name := ast.Unparen(call.Fun)
	switch instance := name.(type) {
	case *ast.IndexExpr:
		name, typeArguments = instance.X, []ast.Expr{instance.Index}
	case *ast.IndexListExpr:
		name, typeArguments = instance.X, instance.Indices
	}
	if selector, ok := name.(*ast.SelectorExpr); ok {
		name = selector.Sel
	}
	id, _ := name.(*ast.Ident)
	if generic, ok := s.Uses[id].(*types.Func); ok && generic.Signature().TypeParams().Len() > 0 {
		return generic.Signature(), typeArguments
	}
	f, _ = underlying(s.TypeOf(call.Fun)).(*types.Signature)
	return f, nil
}

// parameterTypes returns the type that f expects for each of count arguments, or nil if f can't be
// called with that many.
func parameterTypes(f *types.Signature, count int) (all []types.Type) {
	for parameter := range f.Params().Variables() {
		all = append(all, parameter.Type())
	}
	if last := len(all) - 1; f.Variadic() && count >= last {
		if rest, ok := all[last].(*types.Slice); ok {
			return append(all[:last], slices.Repeat([]types.Type{rest.Elem()}, count-last)...)
		}
	}
	if len(all) != count {
		return nil
	}
	return all
}

// require reports each of the operands whose type lacks a marker that the interface or type
// parameter want requires.
func (s *markerSearch) require(want types.Type, known bindings, operands ...ast.Expr) {
	required, ok := underlying(want).(*types.Interface)
	if !ok {
		return
	}
	for _, operand := range operands {
		message := named(s.TypeOf(operand))
		if !s.canEmbed(message) {
			continue
		}
		var fixes []string
		for method := range required.Methods() {
			// The index is also set if the method is ambiguous, which a further marker wouldn't fix.
			_, index, _ := types.LookupFieldOrMethod(message, true, method.Pkg(), method.Name())
			if m, ok := markers[nameOf(method)]; ok && index == nil {
				fixes = append(fixes, s.advice(m, message, known.resolve(method.Signature().Params().At(0).Type())))
			}
		}
		if len(fixes) > 0 {
			at := s.fset.Position(operand.Pos())
			s.reports = append(s.reports, Report{at.Filename, at.Line, at.Column, "marker", strings.Join(fixes, "; ")})
		}
	}
}

// canEmbed reports whether t is a struct of the user's module. It excludes a struct with an invalid
// field, which may be a misspelt marker.
func (s *markerSearch) canEmbed(t *types.Named) bool {
	if t == nil {
		return false
	}
	fields, ok := t.Underlying().(*types.Struct)
	if !ok || t.Obj().Pkg() != s.pkg && !strings.HasPrefix(t.Obj().Pkg().Path()+"/", s.home+"/") {
		return false
	}
	return !slices.ContainsFunc(slices.Collect(fields.Fields()), func(f *types.Var) bool { return !isValid(f.Type()) })
}

// advice explains that message lacks m. argument is the marker's type argument, or nil if unknown.
func (s *markerSearch) advice(m marker, message, argument types.Type) string {
	problem := s.typeText(message) + " " + m.problem
	if !isValid(argument) {
		return fmt.Sprintf("%s: embed %s[%s] in it, where %[3]s is %s", problem, m.name, m.placeholder, m.meaning)
	}
	return fmt.Sprintf("%s: embed %s[%s] in it", problem, m.name, s.typeText(argument))
}

// bindings holds the known type arguments of a call. The type checker records none if its inference
// fails, but the advice should name the protocol.
type bindings map[*types.TypeParam]types.Type

// infer binds the type parameters in parameter to the corresponding parts of argument. depth limits
// the descent into the methods of interfaces, which may be recursive.
func (b bindings) infer(parameter, argument types.Type, depth int) {
	if !isValid(argument) || depth == 0 {
		return
	}
	if variable, ok := parameter.(*types.TypeParam); ok && b[variable] == nil {
		b[variable] = types.Default(argument)
	}
	if want, have := named(parameter), named(argument); want != nil && have != nil && want.Origin() == have.Origin() {
		for i := range min(want.TypeArgs().Len(), have.TypeArgs().Len()) {
			b.infer(want.TypeArgs().At(i), have.TypeArgs().At(i), depth)
		}
	} else if required, ok := underlying(parameter).(*types.Interface); ok {
		for method := range required.Methods() {
			found, _, _ := types.LookupFieldOrMethod(argument, true, method.Pkg(), method.Name())
			if f, ok := found.(*types.Func); ok {
				b.inferEach(method.Signature().Params(), f.Signature().Params(), depth-1)
				b.inferEach(method.Signature().Results(), f.Signature().Results(), depth-1)
			}
		}
	}
}

func (b bindings) inferEach(parameters, arguments *types.Tuple, depth int) {
	for i := range min(parameters.Len(), arguments.Len()) {
		b.infer(parameters.At(i).Type(), arguments.At(i).Type(), depth)
	}
}

// resolve returns the type for which t stands, or nil if t is an unbound type parameter.
func (b bindings) resolve(t types.Type) types.Type {
	if variable, ok := t.(*types.TypeParam); ok {
		return b[variable]
	}
	return t
}

func underlying(t types.Type) types.Type {
	if t == nil {
		return nil
	}
	return t.Underlying()
}

func isValid(t types.Type) bool {
	return t != nil && t.Underlying() != types.Typ[types.Invalid] && t != types.Typ[types.UntypedNil]
}
