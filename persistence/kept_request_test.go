package persistence_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

type (
	voucherOrder struct {
		actor.Returns[string]
		User string
	}
	orderKept     struct{ User string }
	voucherEffect = persistence.Effect[voucherOrder, orderKept]
)

// voucherDesk keeps ada's order in its state, and lets serve answer all other orders.
type voucherDesk struct {
	persistence.Effects[voucherOrder, orderKept]
	serve func(none voucherEffect, kept, current voucherOrder) voucherEffect
}

func (d voucherDesk) Decide(kept, c voucherOrder) voucherEffect {
	if c.User == "ada" {
		return d.Persist(orderKept{c.User})
	}
	return d.serve(d.None(), kept, c)
}

func (voucherDesk) Evolve(_ voucherOrder, e orderKept) voucherOrder {
	return voucherOrder{User: e.User}
}

func TestAReplyToAKeptCommandNeverReachesTheCurrentAsker(t *testing.T) {
	both := func(e voucherEffect, kept, c voucherOrder) voucherEffect {
		return persistence.Reply(persistence.Reply(e, kept, kept.User), c, c.User)
	}
	for name, c := range map[string]struct {
		serve           func(e voucherEffect, kept, current voucherOrder) voucherEffect
		adaOrders       bool
		movesAfterwards bool
		want            string // bert's answer; empty if he gets none
		deadLetters     int
	}{
		"both are answered":          {serve: both, adaOrders: true, want: "bert", deadLetters: 1},
		"both, by the next instance": {serve: both, adaOrders: true, movesAfterwards: true, want: "bert", deadLetters: 1},
		"only the kept one": {adaOrders: true, deadLetters: 1, serve: func(e voucherEffect, kept, _ voucherOrder) voucherEffect {
			return persistence.ReplyWith(e, kept, func(s voucherOrder) string { return s.User })
		}},
		"a changed copy of the command": {want: "bert!", serve: func(e voucherEffect, _, c voucherOrder) voucherEffect {
			c.User += "!"
			return persistence.Reply(e, c, c.User)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys := system(t)
				require.NoError(t, codec.Register[orderKept](sys.Registry(), "orderKept"))
				cfg := persistence.Config[voucherOrder]{ID: "desk/1", Journal: persistence.NewMemory()}
				start := func() actor.Ref[voucherOrder] {
					desk, err := actor.SpawnTyped(sys, "", func() actor.Receiver[voucherOrder] { return persistence.New(voucherDesk{serve: c.serve}, cfg) })
					require.NoError(t, err)
					return desk
				}
				desk := start()
				if c.adaOrders {
					_, err := actor.Ask(context.Background(), desk, voucherOrder{User: "ada"})
					require.ErrorIs(t, err, actor.ErrTimeout)
				}
				if c.movesAfterwards {
					sys.StopActor(desk.PID())
					desk = start()
				}
				got, err := actor.Ask(context.Background(), desk, voucherOrder{User: "bert"})
				require.Equal(t, c.want, got)
				require.Equal(t, c.want == "", err != nil)
				require.EqualValues(t, c.deadLetters, sys.Dropped(actor.DropNoRecipient))
			})
		})
	}
}

type referringOrder struct {
	actor.Returns[string]
	User *string
}

// referringDesk answers the previous order before the current one.
type referringDesk struct {
	persistence.Effects[referringOrder, orderKept]
}

func (d referringDesk) Decide(kept, c referringOrder) persistence.Effect[referringOrder, orderKept] {
	if kept.User == nil {
		return d.Persist(orderKept{*c.User})
	}
	return persistence.Reply(persistence.Reply(d.None(), kept, *kept.User), c, *c.User)
}

func (referringDesk) Evolve(_ referringOrder, e orderKept) referringOrder {
	return referringOrder{User: &e.User}
}

func TestAKeptCommandIsRecognisedByItsPointers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		require.NoError(t, codec.Register[orderKept](sys.Registry(), "orderKept"))
		cfg := persistence.Config[referringOrder]{ID: "desk/1", Journal: persistence.NewMemory()}
		desk, err := actor.SpawnTyped(sys, "", func() actor.Receiver[referringOrder] { return persistence.New(referringDesk{}, cfg) })
		require.NoError(t, err)
		desk.Tell(referringOrder{User: new("ada")})
		got, err := actor.Ask(context.Background(), desk, referringOrder{User: new("bert")})
		require.NoError(t, err)
		require.Equal(t, "bert", got)
	})
}

func TestAChangedCommandIsAnsweredAfterAnUnansweredAskHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := system(t)
		require.NoError(t, codec.Register[orderKept](sys.Registry(), "orderKept"))
		behaviour := voucherDesk{serve: func(e voucherEffect, _, c voucherOrder) voucherEffect {
			c.User += "!"
			return persistence.Reply(e, c, c.User)
		}}
		cfg := persistence.Config[voucherOrder]{ID: "desk/1", Journal: persistence.NewMemory()}
		desk, err := actor.SpawnTyped(sys, "", func() actor.Receiver[voucherOrder] { return persistence.New(behaviour, cfg) })
		require.NoError(t, err)
		_, err = actor.Ask(t.Context(), desk, voucherOrder{User: "ada"})
		require.ErrorIs(t, err, actor.ErrTimeout)
		got, err := actor.Ask(t.Context(), desk, voucherOrder{User: "bert"})
		require.NoError(t, err)
		require.Equal(t, "bert!", got)
	})
}
