package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

func checkPointerMessage(p *program, report reporter) {
	handled := p.handledTypes()
	isHandled := func(t types.Type) bool {
		return slices.ContainsFunc(handled, func(h types.Type) bool { return types.Identical(h, t) })
	}
	for _, s := range p.sends() {
		pointer, ok := types.Unalias(p.TypeOf(s.message)).(*types.Pointer)
		if !ok || s.kind == answers || isHandled(pointer) {
			continue
		}
		value, protocol := pointer.Elem(), p.protocol(s)
		if protocol != nil && !types.AssignableTo(value, protocol) {
			continue
		}
		if isHandled(value) || protocol != nil && !acceptsAll(protocol) {
			report(s.message, "a %s is sent, but the message type is %s, so the receiver won't match it: send the value",
				p.typeText(pointer), p.typeText(value))
		}
	}
}

func acceptsAll(t types.Type) bool {
	i, ok := t.Underlying().(*types.Interface)
	return ok && i.Empty()
}

// handledTypes returns the types that the package matches in type switches and assertions,
// receives, or registers.
func (p *program) handledTypes() (all []types.Type) {
	for _, stmt := range everywhere[*ast.TypeSwitchStmt](p) {
		for _, clause := range stmt.Body.List {
			for _, e := range clause.(*ast.CaseClause).List {
				all = append(all, p.TypeOf(e))
			}
		}
	}
	for _, assertion := range everywhere[*ast.TypeAssertExpr](p) {
		if assertion.Type != nil {
			all = append(all, p.TypeOf(assertion.Type))
		}
	}
	for _, f := range p.funcs {
		if params := p.signature(f).Params(); f.Name.Name == "Receive" && params.Len() == 2 && p.actorOf(f) != nil {
			all = append(all, params.At(1).Type())
		}
	}
	for _, id := range everywhere[*ast.Ident](p) {
		if instance, ok := p.Instances[id]; ok && slices.Contains([]string{"troupe.Named", "codec.Register"}, nameOf(p.ObjectOf(id))) {
			all = append(all, instance.TypeArgs.At(0))
		}
	}
	return all
}

func checkWrongProtocol(p *program, report reporter) {
	for _, s := range p.sends() {
		protocol, message := p.protocol(s), types.Default(p.TypeOf(s.message))
		if protocol == nil || isGeneric(protocol) || isGeneric(message) || types.IsInterface(message) || p.Types[s.message].IsNil() {
			continue
		}
		if pointer, ok := message.(*types.Pointer); ok && types.AssignableTo(pointer.Elem(), protocol) {
			continue // checkPointerMessage reports the pointer
		}
		if n := named(message); types.AssignableTo(message, protocol) || n != nil && n.Obj().Pkg() != nil && n.Obj().Pkg().Path() == module+"/actor" {
			continue // the runtime's messages, such as PoisonPill, belong to no protocol
		}
		report(s.message, "%s is not in the protocol %s of %s: send it to an actor of its protocol; with actor.Call, the compiler checks an ask",
			p.typeText(message), p.typeText(protocol), types.ExprString(s.to))
	}
}

// isGeneric reports whether t is a type parameter or has one as a type argument.
func isGeneric(t types.Type) bool {
	if n := named(t); n != nil {
		return slices.ContainsFunc(slices.Collect(n.TypeArgs().Types()), isGeneric)
	}
	_, ok := types.Unalias(t).(*types.TypeParam)
	return ok
}
