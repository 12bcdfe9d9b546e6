package actor_test

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// FindOpponent asks for an opponent for Player. The reply is the opponent's name.
type FindOpponent struct {
	actor.Returns[string]
	Player string
}

// Matchmaker pairs players.
type Matchmaker struct {
	waiting  string
	opponent actor.Responder[string] // answers the waiting player
}

func (m *Matchmaker) Receive(ctx *actor.Context, request FindOpponent) {
	if m.waiting == "" {
		m.waiting, m.opponent = request.Player, actor.ReplyLater(ctx, request)
		return
	}
	m.opponent.Reply(request.Player)
	actor.Reply(ctx, request, m.waiting)
	*m = Matchmaker{}
}

func ExampleReplyLater() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("game", actor.Config{})
	defer sys.Stop(ctx)
	lobby, _ := actor.SpawnTyped(sys, "lobby", func() actor.Receiver[FindOpponent] { return &Matchmaker{} })

	var players sync.WaitGroup
	for _, player := range []string{"Ada", "Bert"} {
		players.Go(func() {
			opponent, _ := actor.Ask(ctx, lobby, FindOpponent{Player: player})
			fmt.Println(player, "plays", opponent)
		})
	}
	players.Wait()
	// Unordered output:
	// Ada plays Bert
	// Bert plays Ada
}

// Sell asks for a seat. The reply is the seat's number.
type Sell struct{ actor.Returns[int] }

var errNoSeat = errors.New("sold out")

// BoxOffice sells a limited number of seats.
type BoxOffice struct{ free int }

func (b *BoxOffice) Receive(ctx *actor.Context, request Sell) {
	if b.free == 0 {
		actor.ReplyError(ctx, request, errNoSeat)
		return
	}
	actor.Reply(ctx, request, b.free)
	b.free--
}

func ExampleReplyError() {
	ctx := context.Background()
	sys, _ := actor.NewSystem("theatre", actor.Config{})
	defer sys.Stop(ctx)
	office, _ := actor.SpawnTyped(sys, "office", func() actor.Receiver[Sell] { return &BoxOffice{free: 1} })

	fmt.Println(actor.Ask(ctx, office, Sell{}))
	_, err := actor.Ask(ctx, office, Sell{})
	fmt.Println(errors.Is(err, errNoSeat))
	// Output:
	// 1 <nil>
	// true
}
