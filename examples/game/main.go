// Game is a small multiplayer game without a database. Gateway nodes serve the players' TCP
// connections, world nodes host rooms that tick, and compute nodes move the monsters.
//
// With the flag -roles, the program is one node. Without it, the program launches a whole cluster
// and some bots. The game itself is in setup.go, room.go and session.go.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

func main() {
	if !slices.ContainsFunc(os.Args[1:], func(arg string) bool { return strings.HasPrefix(strings.TrimLeft(arg, "-"), "roles") }) {
		os.Exit(runDemo())
	}
	var playersAddr string
	options := troupe.Options{Flags: func(flags *flag.FlagSet) {
		flags.StringVar(&playersAddr, "players", "127.0.0.1:4000", "`address` on which a gateway accepts players")
	}}
	setupNode := func(n *troupe.Node) error { return setup(n, playersAddr) }
	if os.Getenv(launchedVariable) != "" {
		os.Exit(runLaunched(options, setupNode))
	}
	troupe.Main("game", options, setupNode)
}

// runLaunched replaces troupe.Main in a node of the demo, which must also stop when its launcher
// does. It returns the exit code.
func runLaunched(options troupe.Options, setup func(*troupe.Node) error) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fmt.Println("process", os.Getpid())
	options.Args = os.Args[1:]
	err := troupe.Run(launch.Supervised(ctx), "game", options, setup)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return troupe.ExitCode(err)
}
