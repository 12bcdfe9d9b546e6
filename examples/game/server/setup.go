package server

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
)

// startRooms runs on every node. The node's roles decide whether it hosts rooms or workers itself.
func startRooms(n *troupe.Node) *troupe.Entities[RoomMessage] {
	troupe.MustSucceed(n.Register(
		troupe.Named[Join]("game.Join.v1"), troupe.Named[Joined]("game.Joined.v1"), troupe.Named[Walk]("game.Walk.v1"),
		troupe.Named[Leave]("game.Leave.v1"), troupe.Named[Frame]("game.Frame.v1"), troupe.Named[Board]("game.Board.v1"),
		troupe.Named[Hunt]("game.Hunt.v1"), troupe.Named[Point]("game.Point.v1"), troupe.NamedError("game.Refused.v1", errRefused),
	))
	hunters := troupe.Must(troupe.Workers(n, "hunter", "compute", func() actor.Receiver[Hunt] { return hunter{} }))
	newRoom := func(*troupe.Entity) actor.Receiver[RoomMessage] { return &room{hunters: hunters} }
	return troupe.Must(troupe.Sharded(n, "room", newRoom, sharding.Config[RoomMessage]{
		Role:          "world",
		Backups:       1,                  // a confirmed order survives the crash of a node
		Remember:      remember.InCluster, // rooms run without messages
		LingerTimeout: 10 * time.Second,   // rebalance even a room that is never idle
	}))
}

// Setup starts the game on the node n. A gateway accepts players on playersAddr.
func Setup(n *troupe.Node, playersAddr string) error {
	if !n.HasRole("gateway") && !n.HasRole("world") && !n.HasRole("compute") {
		return errors.New("the node has no part in the game: pass -roles with gateway, world or compute, or run a whole cluster with go run ./examples/game/demo")
	}
	rooms := startRooms(n)
	if !n.HasRole("gateway") {
		return nil
	}
	handle := func(ctx context.Context, conn net.Conn) { serve(ctx, conn, n.System(), rooms) }
	return n.ServeConns(troupe.Must(net.Listen("tcp", playersAddr)), handle)
}
