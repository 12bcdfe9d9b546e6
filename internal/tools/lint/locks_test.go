package lint

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// packagesWithOwnedLocks lists the packages in which each lock belongs to one type. A reader then
// finds every use of a lock among the methods of that type.
var packagesWithOwnedLocks = []string{"sharding/internal/host"}

var (
	mutexMethod = regexp.MustCompile(`^(Try)?R?(Lock|Unlock)$`)
	// lockedMethod matches the names of methods that expect their caller to hold the lock.
	lockedMethod = regexp.MustCompile(`(Locked|AndUnlock)$`)
)

// checkLockOwners finds functions that use the lock of anything other than their own receiver.
func checkLockOwners(all []*source, packages []string) (out []finding) {
	for _, s := range all {
		if !slices.Contains(packages, s.dir()) || s.isTest() {
			continue
		}
		for _, decl := range s.ast.Decls {
			for node := range ast.Preorder(decl) {
				if owner := lockOwnerIn(node); owner != nil && !isReceiverOf(decl, owner) {
					out = append(out, s.found(node, "uses the lock of another value: add a method to the type that owns the lock"))
				}
			}
		}
	}
	return out
}

// lockOwnerIn returns x for a node such as x.mu.Lock or x.flushLocked, and otherwise nil.
func lockOwnerIn(node ast.Node) ast.Expr {
	method, ok := node.(*ast.SelectorExpr)
	if !ok {
		return nil
	}
	if field, ok := method.X.(*ast.SelectorExpr); ok && mutexMethod.MatchString(method.Sel.Name) {
		return field.X
	}
	if mutexMethod.MatchString(method.Sel.Name) || lockedMethod.MatchString(method.Sel.Name) {
		return method.X
	}
	return nil
}

func isReceiverOf(decl ast.Decl, x ast.Expr) bool {
	method, isFunc := decl.(*ast.FuncDecl)
	name, isName := x.(*ast.Ident)
	return isFunc && isName && method.Recv != nil &&
		slices.ContainsFunc(method.Recv.List[0].Names, func(receiver *ast.Ident) bool { return receiver.Name == name.Name })
}

func TestUsingTheLockOfAnotherValueIsReported(t *testing.T) {
	check := func(code string) []finding {
		s, err := parse(token.NewFileSet(), "remote/a.go", []byte("package remote\n"+code))
		require.NoError(t, err)
		return checkLockOwners([]*source{s}, []string{"remote"})
	}
	requireFindings(t, check("func (r *route) f() { r.mu.Lock(); r.flushLocked(); r.mu.Unlock() }"))
	requireFindings(t, check("func (t *table) f() { t.route.mu.RLock() }"), "the lock of another value")
	requireFindings(t, check("func (t *table) f() { t.route.flushLocked() }"), "the lock of another value")
	requireFindings(t, check("func f(mu *Mutex) { mu.Lock() }"), "the lock of another value")
}
