package vet

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

func checkValueReceiver(p *program, report reporter) {
	for _, f := range p.funcs {
		self := p.actorOf(f)
		if self == nil || isPointer(self.Type()) {
			continue
		}
		for _, w := range p.writes(f.Body) {
			if w.root == self && !indirect(w.steps) && !p.escapesAfter(f, self, w.at.End()) {
				report(w.at, "%v changes a copy of the actor, because %s has a value receiver: declare it as func (%s *%s) %s",
					w, f.Name, self.Name(), p.typeText(self.Type()), f.Name)
			}
		}
	}
}

func checkDecideState(p *program, report reporter) {
	for _, f := range p.funcs {
		state := p.stateOf(f, "Decide")
		if state == nil {
			continue
		}
		behaviour, fix := p.signature(f).Recv(), "persist an event, and change the state in Evolve"
		if p.method(behaviour.Type(), "Evolve") == nil {
			fix = "change a copy with cloned maps and slices, and persist the copy"
		}
		for _, w := range p.sharedWrites(f, callDepthMax) {
			switch {
			case w.root == state && indirect(w.steps):
				report(w.at, "%v changes the state in Decide, so the state differs from what is stored: %s", w, fix)
			case w.root == state && !p.escapesAfter(f, state, w.at.End()) && len(w.steps) > 0 && !p.clones(w):
				report(w.at, "%v changes Decide's copy of the state, so the change is lost: %s", w, fix)
			case w.root == behaviour && len(w.steps) > 1 && w.steps[0] == pointee && !indirect(w.steps[1:]):
				report(w.at, "%v keeps state in the behaviour, so the change is never stored: %s", w, fix)
			}
		}
	}
}

func (p *program) clones(w write) bool {
	for call := range nodes[*ast.CallExpr](w.at) {
		if strings.HasSuffix(p.callee(call), ".Clone") {
			return true
		}
	}
	return false
}

func checkEvolvePure(p *program, report reporter) {
	for _, f := range p.funcs {
		if p.stateOf(f, "Evolve") == nil {
			continue
		}
		for call := range nodes[*ast.CallExpr](f.Body) {
			if source := p.nondeterminism(call, map[*ast.FuncDecl]bool{f: true}); source != "" {
				report(call, "Evolve calls %s, so a recovery computes another state: get the value in Decide, and store it in the event", source)
			}
		}
	}
}

// nondeterminism names the function of the clock or of randomness that a call reaches, or returns "".
func (p *program) nondeterminism(call *ast.CallExpr, visited map[*ast.FuncDecl]bool) string {
	if p.readsClockOrRandomness(call) {
		return types.ExprString(call.Fun)
	}
	f := p.declaration(call)
	if f == nil || visited[f] {
		return ""
	}
	visited[f] = true
	for inner := range nodes[*ast.CallExpr](f.Body) {
		if source := p.nondeterminism(inner, visited); source != "" {
			return source + " through " + f.Name.Name
		}
	}
	return ""
}

var nondeterministic = []string{
	"time.Now", "time.Since", "time.Until", "actor.Clock.Now", "actor.Context.Now", "hash/maphash.MakeSeed",
	"github.com/google/uuid.New", "github.com/google/uuid.NewString", "github.com/google/uuid.NewRandom",
	"github.com/google/uuid.NewUUID", "github.com/google/uuid.NewV6", "github.com/google/uuid.NewV7",
}

func (p *program) readsClockOrRandomness(call *ast.CallExpr) bool {
	name := p.callee(call)
	selector, _ := ast.Unparen(call.Fun).(*ast.SelectorExpr)
	switch pkg, function, _ := strings.Cut(name, "."); {
	case pkg == "crypto/rand":
		return true
	case pkg != "math/rand" && pkg != "math/rand/v2":
	case p.Selections[selector] == nil:
		return !strings.HasPrefix(function, "New")
	default: // a generator is deterministic if the state or the event seeds it
		root := p.placeOf(selector.X).root
		return root != nil && (root.Kind() == types.PackageVar || root == p.signature(enclosing[*ast.FuncDecl](p, call)).Recv() &&
			p.method(root.Type(), "Evolve") != nil)
	}
	if sig, ok := p.TypeOf(call.Fun).Underlying().(*types.Signature); ok && name == "" && !p.Types[call.Fun].IsType() {
		v := p.variable(call.Fun)
		return sig.Params().Len() == 0 && sig.Results().Len() == 1 && isNamed(sig.Results().At(0).Type(), "time.Time") &&
			(p.Selections[selector] != nil || v != nil && v.Kind() == types.PackageVar) // a clock in a field or a package variable
	}
	return slices.Contains(nondeterministic, name)
}
