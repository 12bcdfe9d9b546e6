// Game is one node of a small multiplayer game without a database. Gateway nodes serve the players'
// TCP connections, world nodes host rooms that tick, and compute nodes move the monsters.
//
// The game itself is in package server. The command in the folder demo runs a whole cluster and some
// bots.
package main

import (
	"flag"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/examples/game/server"
)

func main() {
	var playersAddr string
	options := troupe.Options{Flags: func(flags *flag.FlagSet) {
		flags.StringVar(&playersAddr, "players", "127.0.0.1:4000", "`address` on which a gateway accepts players")
	}}
	troupe.Main("game", options, func(n *troupe.Node) error { return server.Setup(n, playersAddr) })
}
