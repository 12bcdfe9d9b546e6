package dashboardtest

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

func TestTroupesOwnEntitiesAreShownApart(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	first, second := s.nodes["10.0.0.1"], s.join("10.0.0.2", "workers")
	reminders, err := reminder.New(first.System(), reminder.Config[any]{Name: "cart", Store: &reminder.Memory{}})
	require.NoError(t, err)
	require.NoError(t, reminders.Start(first, func(string) actor.Ref[any] { return actor.Ref[any]{} }))
	// These workers run on the second node. Their name sorts before those of all other types.
	for _, cl := range []*cluster.Cluster{first, second} {
		_, err := sharding.StartDaemon(cl, sharding.DaemonConfig[add]{
			Name: "alarms", Role: "workers", Count: 3, New: func(sharding.Worker) actor.Receiver[add] { return &cart{} },
		})
		require.NoError(t, err)
		component.MarkBuiltInEntityType(cl.System(), "alarms")
	}
	column := func(table, index string) []string {
		return result(b, chromedp.Evaluate[[]string](
			`[...document.querySelectorAll('[aria-label="'+`+"`"+table+"`"+`+'"] tbody tr')].map((row) => row.cells[`+index+`].textContent)`))
	}

	b.signIn(s.url + "/dashboard/")
	b.sees(2*soon, "running, and 11 of Troupe's own")
	require.Equal(t, "300", result(b, chromedp.Evaluate[string](`document.querySelector(".figure strong").textContent`)))
	require.Equal(t, []string{"cart"}, column("Entity types", "0"))
	require.Equal(t, []string{"alarms", "reminders-cart"}, column("Troupe's own entities", "0"))
	require.Equal(t, []string{"3", "8"}, column("Troupe's own entities", "1"))
	require.Equal(t, []string{"300", "0"}, column("Members", "3"))
	b.picture("built-in")
	b.named()

	b.run(press(`a[href="#shards"]`))
	b.sees(soon, "64 shards, 300 entities")
	result(b, chromedp.Evaluate[bool](`{
		const types = document.querySelector(".head select");
		types.selectedIndex = 2;
		types.dispatchEvent(new Event("change"));
	}`))
	b.sees(soon, "reminders-cart (Troupe's own)", "8 entities of Troupe's own")
	b.quiet()
}
