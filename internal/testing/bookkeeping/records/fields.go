package records

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
)

// sold is an event whose extras differ between releases. Its other fields have many kinds, so that a
// fixture reveals a change in the way in which any of them is recorded.
type sold[Extras any] struct {
	Amount int
	Extras Extras
	At     time.Time
	Lines  []struct {
		SKU   string `msgpack:"Article"`
		Price *float64
	}
	Flags   map[string]bool
	Receipt []byte
}

// These are the extras of the releases.
type (
	withTip     struct{ Rounding, Tip int }
	withNeither struct{ Rounding int }
	withFee     struct{ Rounding, Fee int }
	// The last two never start. Each is a harmless successor of either withTip or withFee, and may have
	// renamed a field of the other.
	withTipAndBonus struct{ Rounding, Tip, Bonus int }
	withFeeAndBonus struct{ Rounding, Fee, Bonus int }
)

// till is event-sourced.
type till[Extras any] struct {
	persistence.Effects[tally, sold[Extras]]
}

func (b till[Extras]) Decide(s tally, c add) persistence.Effect[tally, sold[Extras]] {
	return persistence.Reply(b.Persist(sold[Extras]{Amount: c.Amount}), c, s.Total+c.Amount)
}

func (till[Extras]) Evolve(s tally, e sold[Extras]) tally { return tally{s.Total + e.Amount} }

// hosting specifies how a till runs. Entity types and singletons have records of their own.
type hosting int

const (
	asEntity hosting = iota
	asSingleton
)

func startTill[Extras any](n *troupe.Node, h hosting) (ref actor.Ref[add], _ error) {
	if err := n.Register(troupe.Named[sold[Extras]]("kiosk.Sold.v1")); err != nil {
		return ref, err
	}
	if h == asSingleton {
		return troupe.EventSourcedSingleton(n, "main-counter", till[Extras]{})
	}
	all, err := troupe.EventSourced(n, "counter", till[Extras]{})
	if err != nil {
		return ref, err
	}
	return all.Ref("1"), nil
}

// sell runs a release for one sale, and returns the number of sales so far. The refusal of a release is
// the error of its start, or of the sale if the database was too slow for the comparison at the start.
func sell[Extras any](t *testing.T, db Database, h hosting) (sales int, err error) {
	var ref actor.Ref[add]
	err = db.run(t, func(n *troupe.Node) (err error) {
		ref, err = startTill[Extras](n, h)
		return err
	}, func(ctx context.Context, _ persistence.Store) (err error) {
		sales, err = actor.Ask(ctx, ref, add{Amount: 1})
		return err
	})
	return sales, err
}

// The last start is a rollback. So each record knows three versions, has withFee as the newest, and withTip
// as the one that was rolled back to.
func writeFields(t *testing.T, db Database) {
	for _, h := range []hosting{asEntity, asSingleton} {
		for _, release := range []func(*testing.T, Database, hosting) (int, error){sell[withTip], sell[withNeither], sell[withFee], sell[withTip]} {
			_, err := release(t, db, h)
			require.NoError(t, err)
		}
	}
}

// The refusals come first, because a release that starts would replace a record that it can't read.
func checkFields(t *testing.T, db Database, h hosting) {
	_, err := sell[withTipAndBonus](t, db, h)
	require.ErrorContains(t, err, "has lost the field Extras.Fee and gained", "the newest version")
	_, err = sell[withFeeAndBonus](t, db, h)
	require.ErrorContains(t, err, "has lost the field Extras.Tip and gained", "the version that was rolled back to")

	sales, err := sell[withTip](t, db, h)
	require.NoError(t, err, "only its digest shows that this release hasn't renamed Fee")
	require.Equal(t, 5, sales)
}
