package replicated_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/replicated"
	"github.com/troupe-go/troupe/testkit"
)

// reserved is an auction with a reserve price, which it sets with Begin, the former name of
// InitialState.
type reserved struct{ Auction }

func (reserved) Begin() Best { return Best{Bidder: "house", Amount: 1000} }

func TestBeginGivesTheInitialStateOfAReplica(t *testing.T) {
	registry := codec.NewRegistry()
	require.NoError(t, register(registry))
	sys := testkit.New(t, actor.Config{Registry: registry})
	other := testkit.NewProbe(t, sys)
	auction, err := actor.SpawnTyped(sys, "eu", func() actor.Receiver[Command] {
		return replicated.New(reserved{}, replicated.Config[Best, Command]{
			Replica: "eu", Others: []string{"us"},
			Ref:     func(string) actor.Ref[Command] { return testkit.Ref[Command](other) },
			Message: func(m replicated.Message) Command { return Replication{m} },
			Store:   persistence.Config[replicated.State[Best]]{ID: "auction/1@eu", Journal: persistence.NewMemory()},
		})
	})
	require.NoError(t, err)
	testkit.ExpectReply(t, auction, Bid{Bidder: "ada", Amount: 5}, Best{Bidder: "house", Amount: 1000, Bids: 1})
}
