// Demo runs the example game on this machine, as a cluster of six processes with some bots. It
// starts its own binary again for each node, and restarts a node that has stopped.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/examples/game/server"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

// launchedVariable is set in the environment of the nodes that the demo starts.
const launchedVariable = "GAME_LAUNCHED"

func main() {
	if os.Getenv(launchedVariable) != "" {
		os.Exit(runNode())
	}
	os.Exit(runDemo())
}

// runNode runs one node of the demo, and returns the exit code. It doesn't use troupe.Main, because
// the node must ignore Ctrl-C and stop when its launcher asks it to, or dies.
func runNode() int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fmt.Println("process", os.Getpid())
	var playersAddr string
	options := troupe.Options{Args: os.Args[1:], Flags: func(flags *flag.FlagSet) {
		flags.StringVar(&playersAddr, "players", "", "`address` on which a gateway accepts players")
	}}
	err := troupe.Run(launch.Supervised(ctx), "game", options, func(n *troupe.Node) error { return server.Setup(n, playersAddr) })
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return troupe.ExitCode(err)
}
