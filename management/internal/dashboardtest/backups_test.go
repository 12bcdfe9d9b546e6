package dashboardtest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// warmCart is a cart whose state can be backed up.
type warmCart struct{ cart }

func (c *warmCart) WarmState() handoff.State { return handoff.Of(&c.items) }

func TestTheShardsPageShowsTheHolderOrWhyThereIsNone(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	start := func(cl *cluster.Cluster) *sharding.Sharding[add] {
		rooms, err := sharding.Start(cl, sharding.Config[add]{
			Name: "room", Shards: 1, Backups: 1, New: func(*sharding.Entity) actor.Receiver[add] { return &warmCart{} },
		})
		require.NoError(t, err)
		return rooms
	}
	text := func(selector string) string {
		return result(b, chromedp.Evaluate[string](`document.querySelector('`+selector+`')?.textContent ?? ""`))
	}
	_, err := actor.Ask(t.Context(), start(s.nodes["10.0.0.1"]).Ref("lobby"), add{})
	require.NoError(t, err)

	b.signIn(s.url + "/dashboard/")
	b.sees(2*soon, "cart", "room")
	b.run(press(`a[href="#shards"]`))
	b.sees(soon, "64 shards, 300 entities")
	require.Empty(t, text(`[aria-label="Backups"]`), "the carts have no backups")

	result(b, chromedp.Evaluate[bool](`{
		const types = document.querySelector(".head select");
		types.value = "room";
		types.dispatchEvent(new Event("change"));
	}`))
	b.sees(soon, "1 shard without a copy", "nobody: the type has no other host")
	b.picture("backups")
	b.named()

	start(s.join("10.0.0.2", "rooms"))
	testkit.Eventually(t, patience, func() error {
		if page := text(".head") + text(`[aria-label="Backups"] td:last-child`); !strings.Contains(page, "10.0.0.") || strings.Contains(page, "without a copy") {
			return fmt.Errorf("the page shows no holder: %s", page)
		}
		return nil
	})
	b.quiet()
}
