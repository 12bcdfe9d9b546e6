package service_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
)

const sourceHead = `
import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)
`

// sourceOfType is the source code of one entity type, in which # is replaced by a number. Field names contain
// the number too, because the compiler shares generic code between types with the same underlying type.
const sourceOfType = `
type (
	Command# interface{ actor.Protocol[Command#] }
	Lend# struct { actor.MessageOf[Command#]; actor.Returns[int]; Title# string }
	Return# struct { actor.MessageOf[Command#]; actor.Returns[int]; Late# bool }
	Look# struct { actor.MessageOf[Command#]; actor.Returns[Shelf#] }
	Event# interface{ event#() }
	Lent# struct{ Title# string }
	Returned# struct{ Late# bool }
	Shelf# struct{ Loans# int }
	Shelves# struct{ persistence.Effects[Shelf#, Event#] }
)

func (Lent#) event#() {}
func (Returned#) event#() {}

func (b Shelves#) Decide(s Shelf#, c Command#) persistence.Effect[Shelf#, Event#] {
	loans := func(s Shelf#) int { return s.Loans# }
	switch c := c.(type) {
	case Lend#:
		return persistence.ReplyWith(b.Persist(Lent#{c.Title#}), c, loans)
	case Return#:
		return persistence.ReplyWith(b.Persist(Returned#{c.Late#}), c, loans)
	case Look#:
		return persistence.Reply(b.None(), c, s)
	}
	return b.Unhandled()
}

func (Shelves#) Evolve(s Shelf#, _ Event#) Shelf# { return Shelf#{s.Loans# + 1} }

func Setup#(n *troupe.Node) error {
	n.Register(troupe.Named[Lend#]("a#"), troupe.Named[Return#]("b#"), troupe.Named[Look#]("c#"),
		troupe.Named[Lent#]("d#"), troupe.Named[Returned#]("e#"), troupe.Named[Shelf#]("f#"))
	shelves, err := troupe.EventSourced(n, "shelf#", Shelves#{})
	actor.Call(n.Context(), shelves.Ref("a"), Lend#{})
	actor.Call(n.Context(), shelves.Ref("a"), Return#{})
	actor.Call(n.Context(), shelves.Ref("a"), Look#{})
	return err
}
`

func sourceOfTypes(count int) string {
	source := sourceHead
	for i := range count {
		source += strings.ReplaceAll(sourceOfType, "#", strconv.Itoa(i))
	}
	return source
}

// compiled compiles one source file, and returns the resulting program or object file.
func compiled(t *testing.T, source string) []byte {
	t.Helper()
	result, _ := compile(t, source)
	return result
}

// compile is like compiled, but passes flags to go build and also returns that command's output.
func compile(t *testing.T, source string, flags ...string) (result, output []byte) {
	t.Helper()
	dir := t.TempDir()
	in, out := filepath.Join(dir, "service.go"), filepath.Join(dir, "service")
	require.NoError(t, os.WriteFile(in, []byte(source), 0o600))
	// The Makefile compiles without debug information, but users don't. The empty -gcflags restores the
	// compiler's defaults for this file only, so the sizes are those that a user gets.
	output, err := exec.Command("go", slices.Concat([]string{"build", "-o", out, "-gcflags="}, flags, []string{in})...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	result, err = os.ReadFile(out)
	require.NoError(t, err)
	return result, output
}

// The size of the object file is a proxy for the compile time of each edit of a service. Unlike that time, it
// doesn't vary between runs.
func TestATypeOfEntitiesAddsLittleCodeToItsPackage(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	const maxTwenty = 36e6
	one := len(compiled(t, "package service"+sourceOfTypes(1)))
	each := (len(compiled(t, "package service"+sourceOfTypes(3))) - one) / 2
	t.Logf("one type takes %d kB, and each further type %d kB", one/1000, each/1000)
	require.Less(t, float64(one+19*each), maxTwenty, "generic functions must be adapters over code that is compiled once")
}

func TestNamingAHandleCompilesFewFunctions(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	for _, c := range []struct {
		dir, parameters string
		most            int
	}{
		{"actor", "*actor.System, *actor.Context, actor.PID", 320},
		{"remote", "*remote.Remote", 320},
		{"cluster", "*cluster.Cluster", 400},
		{".", "*troupe.Node", 440},
		// A generic handle adds its own methods, and those of the refs that it returns.
		{".", "*troupe.TopicRef[int]", 520},
		{"sharding", "*sharding.Sharding[int], *sharding.Daemon[int], *sharding.Entity", 460},
		{"persistence", "persistence.Journal, persistence.Config[int], persistence.Effects[int, int]", 440},
		{"persistence/reminder", "*reminder.Service[int]", 500},
	} {
		t.Run(c.parameters, func(t *testing.T) {
			source := fmt.Sprintf("package service; import %q; func F(%s) {}", path.Join("github.com/troupe-go/troupe", c.dir), c.parameters)
			require.LessOrEqual(t, countFunctions(t, source), c.most, "a field or a method's signature reaches a generic type; hide that type behind an interface or "+
				"in internal/base/concurrent. To find the type, run go tool nm on the object file of: %s", source)
		})
	}
}

func TestStartingAComponentCompilesFewFunctions(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	for _, c := range []struct {
		dir, call string
		most      int
	}{
		{"sharding", "sharding.Start(nil, sharding.Config[int]{})", 560},
		{"sharding", "sharding.StartDaemon(nil, sharding.DaemonConfig[int]{})", 520},
		{"singleton", "singleton.Start(nil, singleton.Config[int]{})", 540},
		{"singleton", "singleton.Proxy[int](nil, singleton.ProxyConfig{})", 490},
	} {
		t.Run(c.call, func(t *testing.T) {
			source := fmt.Sprintf("package service; import %q; func F() { %s }", path.Join("github.com/troupe-go/troupe", c.dir), c.call)
			require.LessOrEqual(t, countFunctions(t, source), c.most, "the generic function must only convert its arguments, and must not mention "+
				"the types of the implementation. To find what it reaches, run go tool nm on the object file of: %s", source)
		})
	}
}

// countFunctions returns the number of functions that the compiler produces for one source file.
func countFunctions(t *testing.T, source string) int {
	t.Helper()
	// Unlike go tool nm, the listing needs no tool to be built.
	_, listing := compile(t, source, "-gcflags=-S")
	count := bytes.Count(listing, []byte(" STEXT "))
	t.Logf("%d functions", count)
	require.Positive(t, count)
	return count
}

func TestTheLinkerDropsTheUnusedMethodsOfAService(t *testing.T) {
	short.Skip(t, "it runs the compiler")
	program := compiled(t, "package main"+sourceOfTypes(1)+`
func (Shelf0) Called() { println("<the called method>") }
func (Shelf0) Unused() { println("<the unused method>") }

func main() {
	Shelf0{}.Called()
	troupe.Main("library", troupe.Options{}, Setup0)
}
`)
	require.True(t, bytes.Contains(program, []byte("<the called method>")))
	require.False(t, bytes.Contains(program, []byte("<the unused method>")),
		"some code finds methods by a variable name or index; go build -ldflags=-dumpdep marks that code with ReflectMethod")
}
