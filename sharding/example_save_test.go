package sharding_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
)

// Scoreboard stands for a database that stores the players' totals.
type Scoreboard struct {
	mu   sync.Mutex
	rows map[string]ScoreRow
}

type ScoreRow struct {
	total   *int // nil after sharding.Delete
	version string
	saves   int
}

func (b *Scoreboard) Load(_ context.Context, id string) (*int, string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rows[id].total, b.rows[id].version, nil
}

func (b *Scoreboard) Save(_ context.Context, id string, total *int, version string) (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.rows[id].version != version {
		return "", sharding.ErrConflict
	}
	saves := b.rows[id].saves + 1
	b.rows[id] = ScoreRow{total, strconv.Itoa(saves), saves}
	return b.rows[id].version, nil
}

type AddPoints struct {
	actor.MessageOf[AddPoints]
	actor.Returns[int]
	Points int
}

// Contestant is an ordinary entity, which neither loads nor saves.
type Contestant struct{ total int }

func (c *Contestant) WarmState() handoff.State { return handoff.Of(&c.total) }

func (c *Contestant) Receive(ctx *actor.Context, m AddPoints) {
	c.total += m.Points
	actor.Reply(ctx, m, c.total) // the answer waits until the total is saved
}

func ExampleIn() {
	board := &Scoreboard{rows: map[string]ScoreRow{}}

	// play starts a cluster, adds points for Ada, and stops the cluster.
	play := func(points int) (total int, err error) {
		ctx := context.Background()
		sys, err := actor.NewSystem("game", actor.Config{Logger: new(zerolog.Nop())})
		if err != nil {
			return 0, err
		}
		cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
		if err != nil {
			return 0, err
		}
		defer cl.Leave(ctx)
		if err := codec.Register[AddPoints](sys.Registry(), "game.AddPoints.v1"); err != nil {
			return 0, err
		}
		contestants, err := sharding.Start(cl, sharding.Config[AddPoints]{
			Name: "contestant",
			New:  func(*sharding.Entity) actor.Receiver[AddPoints] { return &Contestant{} },
			Save: sharding.In(board),
		})
		if err != nil {
			return 0, err
		}
		return actor.Call(ctx, contestants.Ref("ada"), AddPoints{Points: points})
	}

	fmt.Println(play(5))
	fmt.Println(play(2))
	// Output:
	// 5 <nil>
	// 7 <nil>
}
