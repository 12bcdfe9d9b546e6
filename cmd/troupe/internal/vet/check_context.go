package vet

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
)

// safeAnywhere are the methods of actor.Context that any goroutine may call.
var safeAnywhere = []string{"Self", "Parent", "Name", "System", "Now", "Deadline", "Done", "Err", "Value"}

const escapeFix = "use actor.Go for slow work, or take later := actor.ReplyLater(ctx, request) in the turn and call later.Reply"

// contextSearch finds the contexts in a value that are used in a way which needs their turn.
type contextSearch struct {
	*program
	// counts says which reads of a struct's field are uses of the context that the value has in that field.
	counts func(read ast.Node) bool
	found  func(ctx ast.Expr)
}

func anyRead(ast.Node) bool { return true }

func checkContextEscape(p *program, report reporter) {
	onGoroutine := contextSearch{p, p.mayRunOffTurn, func(ctx ast.Expr) {
		report(ctx, "%s is used on another goroutine, but is valid only in its turn: %s", types.ExprString(ctx), escapeFix)
	}}
	for _, l := range p.launches {
		onGoroutine.inFunction(l.value, maxAliases)
	}
	for _, stmt := range everywhere[*ast.GoStmt](p) {
		for _, arg := range stmt.Call.Args {
			onGoroutine.inValue(arg, maxAliases)
		}
	}
	for _, stmt := range everywhere[*ast.SendStmt](p) {
		contextSearch{p, anyRead, onGoroutine.found}.inValue(stmt.Value, maxAliases)
	}
	inMessage := contextSearch{p, anyRead, func(ctx ast.Expr) {
		report(ctx, "%s is sent in a message, but is valid only in its turn: send ctx.Self() or actor.ReplyLater(ctx, request)",
			types.ExprString(ctx))
	}}
	for _, s := range p.sends() {
		inMessage.inValue(s.message, maxAliases)
	}
	for _, stmt := range everywhere[*ast.AssignStmt](p) {
		p.checkKeptContext(stmt, report)
	}
}

// checkKeptContext reports a context that is assigned to a field of the actor or to a package variable, and used after its turn.
func (p *program) checkKeptContext(stmt *ast.AssignStmt, report reporter) {
	if stmt.Tok != token.ASSIGN || len(stmt.Lhs) != len(stmt.Rhs) {
		return
	}
	for i, left := range stmt.Lhs {
		w := p.assignment(stmt, i)
		if w.root == nil || w.root.Kind() != types.PackageVar && w.root != p.actorOf(enclosing[*ast.FuncDecl](p, stmt)) {
			continue
		}
		search := contextSearch{p, anyRead, func(ctx ast.Expr) {
			report(ctx, "%s is kept in %s, but is valid only in its turn: pass it as an argument, or keep actor.ReplyLater(ctx, request)",
				types.ExprString(ctx), types.ExprString(left))
		}}
		kept := p.fieldOrVariable(left)
		usedLate := func(read ast.Expr) bool {
			return (!p.isContext(read) || search.needsTurn(read, maxAliases)) &&
				(p.mayRunOffTurn(read) || p.isStale(read, p.placeOf(read), maxCallDepth))
		}
		if kept == nil || w.accumulates || slices.ContainsFunc(p.reads(kept), usedLate) {
			search.inValue(stmt.Rhs[i], maxAliases)
		}
	}
}

func (p *program) isContext(e ast.Expr) bool { return isNamed(p.TypeOf(e), "actor.Context") }

// inValue searches the value e, and the values that e holds or captures.
func (s contextSearch) inValue(e ast.Expr, depth int) {
	if depth == 0 {
		return
	}
	for _, part := range s.parts(e) {
		if operand := addressed(part); operand != nil {
			part = operand
		}
		call, isCall := part.(*ast.CallExpr)
		switch v := s.variable(part); {
		case s.isContext(part):
			if s.needsTurn(part, maxAliases) {
				s.found(part)
			}
		case isNamed(s.TypeOf(part), "context.Context"):
		case isCall:
			s.inResults(call, depth-1)
		case v != nil:
			for _, value := range s.heldBy(v) {
				s.inValue(value, depth-1)
			}
		default:
			s.inFunction(part, depth-1)
		}
	}
}

// inResults searches what a function of this package returns, and blames the call's argument.
func (s contextSearch) inResults(call *ast.CallExpr, depth int) {
	inner := contextSearch{s.program, s.counts, func(ctx ast.Expr) {
		if v := s.variable(ctx); v != nil {
			for _, argument := range s.arguments(call, v) {
				s.found(argument)
			}
		}
	}}
	for _, result := range s.results(call) {
		inner.inValue(result, depth)
	}
}

// heldBy returns the value of a local variable, and the values that are assigned to its fields.
func (p *program) heldBy(v *types.Var) (all []ast.Expr) {
	if value := p.onlyValue(v); value != nil {
		all = append(all, value)
	}
	for _, e := range p.reads(v) {
		field, _ := p.parents[e].(*ast.SelectorExpr)
		if stmt, ok := p.parents[field].(*ast.AssignStmt); ok && v.Kind() == types.LocalVar && len(stmt.Lhs) == len(stmt.Rhs) {
			if i := slices.Index(stmt.Lhs, ast.Expr(field)); i >= 0 {
				all = append(all, stmt.Rhs[i])
			}
		}
	}
	return all
}

// inFunction searches the receiver of a method value, or what a function literal captures.
func (s contextSearch) inFunction(e ast.Expr, depth int) {
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		if method := s.Selections[e]; method != nil && method.Kind() == types.MethodVal {
			s.inValue(e.X, depth)
		}
	case *ast.FuncLit:
		done := map[*types.Var]bool{}
		for id := range nodes[*ast.Ident](e.Body) {
			switch v := s.variable(id); {
			case v == nil || contains(e, v.Pos()) || done[v]:
			case !s.isContext(id):
				done[v] = true
				s.inValue(id, depth)
			case s.needsTurn(id, maxAliases):
				done[v] = true
				s.found(id)
			}
		}
	}
}

// needsTurn reports whether this use of a context is certain to be allowed only in the turn. It follows the context into
// variables, fields and the functions of this package. Most uses as a context.Context are safe anywhere.
func (s contextSearch) needsTurn(ctx ast.Expr, depth int) bool {
	switch use := s.parents[ctx].(type) {
	case *ast.SelectorExpr:
		return !slices.Contains(safeAnywhere, use.Sel.Name)
	case *ast.CallExpr:
		if spec, ok := senders[s.callee(use)]; ok && (spec.kind == asks || slices.Index(use.Args, ctx) == spec.message) {
			return true // an ask recognizes the actor's context, and blocks the actor's turn
		}
		if v := s.receiving(use, ctx); v != nil {
			return s.holderNeedsTurn(v, depth)
		}
		return s.callee(use) == "append" || s.callsInto(use, module) && s.callee(use) != "actor.Self" &&
			isNamed(s.parameter(use, slices.Index(use.Args, ctx)), "actor.Context")
	case *ast.SendStmt:
		ch, ok := s.TypeOf(use.Chan).Underlying().(*types.Chan)
		return ok && !isNamed(ch.Elem(), "context.Context")
	case *ast.AssignStmt, *ast.ValueSpec, *ast.KeyValueExpr, *ast.CompositeLit:
		if v := s.assignedTo(ctx); v != nil {
			return s.holderNeedsTurn(v, depth)
		}
		return isNamed(s.elementFor(ctx), "actor.Context")
	}
	return false
}

// elementFor returns the type of the element of a slice or map that gets the value e, or nil.
func (p *program) elementFor(e ast.Expr) types.Type {
	if stmt, ok := p.parents[e].(*ast.AssignStmt); ok {
		if i := slices.Index(stmt.Rhs, e); i >= 0 {
			return p.TypeOf(stmt.Lhs[i])
		}
		return nil
	}
	if literal := enclosing[*ast.CompositeLit](p, e); literal != nil {
		if container, ok := p.TypeOf(literal).Underlying().(interface{ Elem() types.Type }); ok {
			return container.Elem()
		}
	}
	return nil
}

// holderNeedsTurn is needsTurn for the reads of a variable or field that gets a context.
func (s contextSearch) holderNeedsTurn(v *types.Var, depth int) bool {
	if depth == 0 || !isNamed(v.Type(), "actor.Context") {
		return false
	}
	reads := s.reads(v)
	if v.IsField() && v.Exported() && len(reads) == 0 {
		return true // the field is there for another package
	}
	return slices.ContainsFunc(reads, func(read ast.Expr) bool { return (!v.IsField() || s.counts(read)) && s.needsTurn(read, depth-1) })
}
