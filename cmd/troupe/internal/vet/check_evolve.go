package vet

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// impurity describes a call that an entity's Evolve method must not make, because it is
// nondeterministic or has side effects.
type impurity struct {
	call        string // name of the impure function, and the call chain from Evolve
	consequence string
}

const (
	otherState = "so a recovery computes another state: get the value in Decide, and store it in the event"
	repeated   = "and every recovery repeats that call: make the call in Then, a projection or a saga, and store any result in an event"
)

func checkEvolvePure(p *program, report reporter) {
	for _, f := range p.funcs {
		if p.stateOf(f, "Evolve") == nil {
			continue
		}
		for call := range nodes[*ast.CallExpr](f.Body) {
			if found, ok := p.impurityOf(call, f, map[*ast.FuncDecl]bool{f: true}); ok {
				report(call, "Evolve calls %s, %s", found.call, found.consequence)
			}
		}
	}
}

// impurityOf returns the first use of the clock, of randomness or of I/O that call makes, directly
// or through functions of the analysed package. f is the function that contains call. The boolean
// is false if there is nothing to report.
func (p *program) impurityOf(call *ast.CallExpr, f *ast.FuncDecl, visited map[*ast.FuncDecl]bool) (impurity, bool) {
	switch {
	case p.runsLater(call, f) && !p.mayRunOffTurn(call):
		return impurity{}, false
	case p.readsClockOrRandomness(call):
		return impurity{types.ExprString(call.Fun), otherState}, !p.isOnlyObserved(call, maxAliases)
	case p.reachesOutside(call):
		return impurity{types.ExprString(call.Fun), repeated}, true
	}
	for _, target := range p.targets(call) {
		if visited[target] {
			continue
		}
		visited[target] = true
		for inner := range nodes[*ast.CallExpr](target.Body) {
			found, ok := p.impurityOf(inner, target, visited)
			if ok && (found.consequence == repeated || !p.isOnlyObserved(call, maxAliases)) {
				return impurity{found.call + " through " + target.Name.Name, found.consequence}, true
			}
		}
	}
	return impurity{}, false
}

// observers lists logging and metrics packages. Values that are passed to them can't affect an
// entity's state.
var observers = []string{"log", "expvar", "github.com/rs/zerolog", "go.uber.org/zap", "github.com/prometheus", "go.opentelemetry.io"}

// isOnlyObserved reports whether the value of e goes only into logs and metrics.
func (p *program) isOnlyObserved(e ast.Expr, depth int) bool {
	if v := p.assignedTo(e); v != nil {
		return v.Kind() == types.LocalVar && depth > 0 && !slices.ContainsFunc(p.reads(v), func(read ast.Expr) bool { return !p.isOnlyObserved(read, depth-1) })
	}
	switch outer := p.parents[e].(type) {
	case *ast.CallExpr:
		if p.callsInto(outer, observers...) || strings.HasPrefix(p.callee(outer), "fmt.Print") {
			return true
		}
		if v := p.receiving(outer, e); v != nil {
			return depth > 0 && !slices.ContainsFunc(p.reads(v), func(read ast.Expr) bool { return !p.isOnlyObserved(read, depth-1) })
		}
		return p.isOnlyObserved(outer, depth)
	case *ast.SelectorExpr, *ast.BinaryExpr, *ast.ParenExpr:
		return p.isOnlyObserved(outer.(ast.Expr), depth)
	case *ast.IfStmt:
		return outer.Else == nil && !slices.ContainsFunc(outer.Body.List, func(stmt ast.Stmt) bool {
			line, _ := stmt.(*ast.ExprStmt)
			return line == nil || !p.anyCall(line, 0, func(call *ast.CallExpr) bool { return p.callsInto(call, observers...) })
		})
	}
	return false
}

// outside lists the functions that use the network, files, a database or other processes. An entry
// that ends with a dot matches all methods of that type.
var outside = []string{
	"net/http.Get", "net/http.Head", "net/http.Post", "net/http.PostForm", "net/http.Client.", "net/smtp.SendMail",
	"net.Dial", "net.DialTimeout", "net.Dialer.", "net.LookupHost", "net.LookupIP",
	"os.Create", "os.Open", "os.OpenFile", "os.ReadFile", "os.WriteFile", "os.ReadDir", "os.Remove", "os.RemoveAll", "os.Rename",
	"os.Mkdir", "os.MkdirAll", "os.Stat", "os/exec.Cmd.",
	"database/sql.DB.", "database/sql.Tx.", "database/sql.Conn.", "database/sql.Stmt.",
	"github.com/jackc/pgx/v5.Conn.", "github.com/jackc/pgx/v5/pgxpool.Pool.",
}

func (p *program) reachesOutside(call *ast.CallExpr) bool {
	name := p.callee(call)
	_, sends := senders[name]
	return sends || slices.ContainsFunc(outside, func(known string) bool {
		return name == known || strings.HasSuffix(known, ".") && strings.HasPrefix(name, known)
	})
}

var nondeterministic = []string{
	"time.Now", "time.Since", "time.Until", "actor.Clock.Now", "actor.Context.Now", "hash/maphash.MakeSeed",
	"os.Getenv", "os.LookupEnv", "os.Hostname", "os.Getpid",
	"uuid.New", "uuid.NewV4", "uuid.NewV7",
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
	if method := p.Selections[selector]; method != nil && selector.Sel.Name == "Now" && types.IsInterface(method.Recv()) {
		return isNamed(p.TypeOf(call), "time.Time") // an injected clock
	}
	return slices.Contains(nondeterministic, name)
}
