package refs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// receivers lists the library's virtual refs that forward no user messages, and so need no row in refKinds.
var receivers = []string{
	"actor.Selection", "ref.handler", // the exported forms of refs that have a row
	"relay.Step", "pubsub.streamInput", "crossing.departures", "crossing.drainResponder", "reading.server", "reading.Skips", "holds.server",
	"management.askCycleLog", "management.deadLetterLog", "management.eventHistory", "management.slowTurnLog",
	"doctor.blocked", "doctor.journalFailures", "doctor.stuckShards", "simtest.decisions", "simtest.proofs",
}

// refsOfClients are covered by the variant "from a client" of each row, and by the tests of lagging clients.
var refsOfClients = []string{"client.remoteRef", "client.actorRef", "gateway.front"}

// A new kind of ref needs a row in refKinds, so that the tests in refs_test.go check its guarantees.
func TestEveryKindOfRefIsInTheSuite(t *testing.T) {
	covered := slices.Concat(receivers, refsOfClients)
	for _, kind := range refKinds() {
		covered = append(covered, kind.through...)
	}
	slices.Sort(covered)
	require.ElementsMatch(t, slices.Compact(covered), refTypes(t))
}

// refTypes returns the types of the library that implement the contract of refs, or actor.Handler.
func refTypes(t *testing.T) (names []string) {
	require.NoError(t, filepath.WalkDir("../../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "benchmarks", "e2e", "examples", "testdata"}, entry.Name()):
			return filepath.SkipDir
		case !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			if method, ok := decl.(*ast.FuncDecl); ok && makesARef(method) {
				names = append(names, file.Name.Name+"."+receiverName(method.Recv.List[0].Type))
			}
		}
		return nil
	}))
	return names
}

func makesARef(method *ast.FuncDecl) bool {
	if method.Recv == nil {
		return false
	}
	params := method.Type.Params.List
	if method.Name.Name == "Deliver" && len(params) == 2 {
		first, _ := params[0].Type.(*ast.Ident)
		return first != nil && first.Name == "any"
	}
	return method.Name.Name == "Traits"
}

func receiverName(typ ast.Expr) string {
	switch t := typ.(type) {
	case *ast.StarExpr:
		return receiverName(t.X)
	case *ast.IndexExpr:
		return receiverName(t.X)
	case *ast.IndexListExpr:
		return receiverName(t.X)
	}
	return typ.(*ast.Ident).Name
}
