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

// contextSearch searches a value that leaves an actor's turn, such as a message or a goroutine's
// closure, for an actor.Context that is used in a way that is valid only during the turn.
type contextSearch struct {
	*program
	// counts filters the reads of a struct field that holds an actor.Context. Only the reads for
	// which it returns true are treated as uses of the escaping context.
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

// checkKeptContext reports a diagnostic if stmt stores an actor.Context in a field of the actor or
// in a package variable, and the stored context may be used after the turn has ended.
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

// inValue calls s.found for each actor.Context that e is, contains or captures, if that context is
// used in a way that is valid only during its turn.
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

// inResults searches the values that the function invoked by call returns. If they contain an
// actor.Context that was passed in, it reports the corresponding argument of call.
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

// heldBy returns the expressions whose values are stored in the local variable v: the expression
// assigned to v, if there is exactly one, and those assigned to v's fields.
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

// inFunction searches the function value e for an escaping actor.Context: in the receiver if e is a
// method value, or in the captured variables if e is a function literal.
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

// needsTurn reports whether the expression ctx, an actor.Context, is certainly used in a way that
// is valid only during the actor's turn. It follows the value into variables, fields and the
// functions of the analysed package. Most uses as a plain context.Context are safe anywhere.
func (s contextSearch) needsTurn(ctx ast.Expr, depth int) bool {
	switch use := s.parents[ctx].(type) {
	case *ast.SelectorExpr:
		return !slices.Contains(safeAnywhere, use.Sel.Name)
	case *ast.CallExpr:
		if spec, ok := senders[s.callee(use)]; ok && (spec.kind == asks || slices.Index(use.Args, ctx) == spec.message) {
			return true // an ask recognizes the actor's context, and blocks the actor's turn
		}
		if v := s.receiving(use, ctx); v != nil {
			return s.variableNeedsTurn(v, depth)
		}
		return s.callee(use) == "append" || s.callsInto(use, module) && s.callee(use) != "actor.Self" &&
			isNamed(s.parameter(use, slices.Index(use.Args, ctx)), "actor.Context")
	case *ast.SendStmt:
		ch, ok := s.TypeOf(use.Chan).Underlying().(*types.Chan)
		return ok && !isNamed(ch.Elem(), "context.Context")
	case *ast.AssignStmt, *ast.ValueSpec, *ast.KeyValueExpr, *ast.CompositeLit:
		if v := s.assignedTo(ctx); v != nil {
			return s.variableNeedsTurn(v, depth)
		}
		return isNamed(s.elementFor(ctx), "actor.Context")
	}
	return false
}

// elementFor returns the element type of the slice or map in which e is stored by an assignment or
// a composite literal, or nil.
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

// variableNeedsTurn reports whether the actor.Context that is stored in the variable or field v is
// used anywhere in a way that is valid only during the actor's turn.
func (s contextSearch) variableNeedsTurn(v *types.Var, depth int) bool {
	if depth == 0 || !isNamed(v.Type(), "actor.Context") {
		return false
	}
	reads := s.reads(v)
	if v.IsField() && v.Exported() && len(reads) == 0 {
		return true // assume that another package reads the field
	}
	return slices.ContainsFunc(reads, func(read ast.Expr) bool { return (!v.IsField() || s.counts(read)) && s.needsTurn(read, depth-1) })
}
