package actor_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/testkit"
)

type (
	tillCommand interface{ actor.Protocol[tillCommand] }
	tillTotal   struct {
		actor.MessageOf[tillCommand]
		actor.Returns[int]
		Plus int
	}
	callTill struct{}
)

func (callTill) Receive(ctx *actor.Context, msg tillCommand) {
	total := msg.(tillTotal)
	actor.Reply(ctx, total, 40+total.Plus)
}

func TestCallAsksAndItsMarkerAddsNothingToTheWire(t *testing.T) {
	sys := testkit.New(t)
	till, err := actor.SpawnTyped(sys, "till", func() actor.Receiver[tillCommand] { return callTill{} })
	require.NoError(t, err)
	require.Equal(t, 42, testkit.Must(actor.Call(t.Context(), till, tillTotal{Plus: 2})))

	answers := make(chan int, 1)
	testkit.Must(sys.Spawn("asker", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			actor.CallThen(ctx, till, tillTotal{Plus: 3}, func(n int, _ error) { answers <- n })
		})
	})).Tell("go")
	require.Equal(t, 43, <-answers)

	type unmarked struct{ Plus int }
	require.NoError(t, codec.RegisterAll(sys.Registry(), codec.Named[tillTotal]("marked"), codec.Named[unmarked]("unmarked")))
	_, with, err := sys.Registry().Encode(sys.Scope(), nil, tillTotal{Plus: 2})
	require.NoError(t, err)
	_, without, err := sys.Registry().Encode(sys.Scope(), nil, unmarked{Plus: 2})
	require.NoError(t, err)
	require.Equal(t, without, with)
}

// checkedPackages imports the packages that a test has type-checked.
type checkedPackages map[string]*types.Package

func (c checkedPackages) Import(path string) (*types.Package, error) {
	if p := c[path]; p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%s is left out", path)
}

// The test type-checks the real declarations of the files that Call and Tell need, without their imports.
func TestTheCompilerChecksACallAndATellAgainstTheProtocol(t *testing.T) {
	files, packages := token.NewFileSet(), checkedPackages{}
	parse := func(name string, source any) *ast.File {
		f, err := parser.ParseFile(files, name, source, parser.SkipObjectResolution)
		require.NoError(t, err)
		return f
	}
	declarations := types.Config{Importer: packages, IgnoreFuncBodies: true, Error: func(error) {}}
	packages["context"], _ = declarations.Check("context", files, []*ast.File{parse("context.go", "package context; type Context any")}, nil)
	packages["actor"], _ = declarations.Check("actor", files,
		[]*ast.File{parse("ref.go", nil), parse("context.go", nil), parse("ask.go", nil), parse("ask_protocol.go", nil)}, nil)

	for statement, want := range map[string]string{
		`n, _ = actor.Call(nil, account, Balance{})`:                      "",
		`actor.CallThen(nil, account, Balance{}, func(int, error) {})`:    "",
		`account.Tell(Deposit{})`:                                         "",
		`n, _ = actor.Ask(nil, account, Count{})`:                         "", // fails only at run time
		`n, _ = actor.Call(nil, account, Count{})`:                        "Count",
		`actor.CallThen(nil, account, Count{}, func(int, error) {})`:      "Count",
		`n, _ = actor.Call(nil, account, Deposit{})`:                      "Deposit",
		`text, _ = actor.Call(nil, account, Balance{})`:                   "as string value",
		`actor.CallThen(nil, account, Balance{}, func(string, error) {})`: "func(string, error)",
		`actor.Tell(nil, account, Deposit{})`:                             "",
		`actor.Tell(nil, account, Balance{})`:                             "",
		`actor.Tell(nil, account, Account(Deposit{}))`:                    "",
		`actor.Tell(nil, account, Count{})`:                               "Count",
		`actor.Tell(nil, account, "deposit")`:                             "string",
		`account.Tell(Count{})`:                                           "does not implement Account",
	} {
		program := parse("main.go", `package main
			import "actor"
			type Account interface{ actor.Protocol[Account] }
			type Stock interface{ actor.Protocol[Stock] }
			type Deposit struct{ actor.MessageOf[Account] }
			type Balance struct{ actor.MessageOf[Account]; actor.Returns[int] }
			type Count struct{ actor.MessageOf[Stock]; actor.Returns[int] }
			var (account actor.Ref[Account]; n int; text string)
			func main() { `+statement+` }`)
		_, err := (&types.Config{Importer: packages}).Check("main", files, []*ast.File{program}, nil)
		if want == "" {
			require.NoError(t, err, statement)
		} else {
			require.ErrorContains(t, err, want, statement)
		}
	}
}
