package dashboardtest

import (
	"fmt"
	"math"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
)

func TestAnEntityIsShownWithItsPast(t *testing.T) {
	t.Parallel()
	s, journal := newShop(t, "10.0.0.1"), persistence.NewMemory()
	cl := s.join("10.0.0.2", outboxtest.Role)
	d, err := outboxtest.OpenDispatch(journal, cl)
	require.NoError(t, err)
	handler, err := management.Handler(cl, management.Config{Token: token, Journal: journal})
	require.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	b := newBrowser(t) // it closes before the server, which waits for its stream of events
	<-cl.Up().Done()
	const odd = "eu/<b>7</b> 50%?#ü"
	require.NoError(t, d.Run(t.Context(), "42", outboxtest.Request{Rider: "ada", PIN: "open sesame"}, outboxtest.Drive{Metres: 2400},
		outboxtest.Drive{Metres: 1100}, outboxtest.Charge{Fare: outboxtest.Unlucky}))
	require.NoError(t, d.Run(t.Context(), odd, outboxtest.Request{Rider: "<img src=x>"}, outboxtest.Drive{Metres: math.MaxInt64 - 30}))
	for range 30 {
		require.NoError(t, d.Run(t.Context(), odd, outboxtest.Drive{Metres: 1}))
	}
	find := func(name string) {
		b.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("document.querySelector('input[name=entity]').value = %q", name)), press(".finding button"))
	}

	b.size(1280, 800)
	b.signIn(server.URL + "/dashboard/#entity")
	b.sees(soon, "It doesn't start the entity.")
	find("/user/till")
	b.sees(soon, "names no entity")
	find("trip 42")
	b.sees(soon, "Runs on 10.0.0.2:2551", `"Metres": 3500`, "no-driver", "no exchange rate", "trip.Requested.v1")
	require.NotContains(t, b.text(), "open sesame")
	require.NotContains(t, b.text(), persistence.HandledName)
	b.picture("entity-latest")
	b.run(press(".history li:nth-child(3) button"))
	b.sees(soon, "State after event", "\"Metres\": 2400,\n")
	for _, theme := range []string{"light", "dark"} {
		b.theme(theme)
		for _, width := range []int{1500, 1280, 800, 360} {
			b.size(width, 800)
			b.picture(fmt.Sprint("entity-", theme, "-", width))
			require.LessOrEqual(t, result(b, chromedp.Evaluate[int]("document.documentElement.scrollWidth")), width)
		}
	}
	b.named()
	b.size(1280, 800)
	b.run(press("button[name=latest]"))
	b.sees(soon, `"Metres": 3500`)
	b.run(press("table a"))
	b.sees(soon, "account ada", "Nothing is stored.", "trip/42")

	find(d.Trips.Ref(odd).String())
	b.sees(soon, "trip "+odd, `"Metres": 9223372036854775807`, "img src=x")
	b.picture("entity-long")
	b.run(press("button[name=earlier]"))
	b.sees(soon, "trip.Requested.v1", "9223372036854775777", "Newest events")
	require.Zero(t, result(b, chromedp.Evaluate[int](`document.querySelectorAll("main b, main img").length`)))
	b.run(chromedp.Evaluate[chromedp.Void]("delete JSON.rawJSON"), press("button[name=newest]"))
	b.sees(soon, `"Metres": "9223372036854775807"`)

	find("cart/cart-49") // only the other node knows this type
	b.sees(soon, "Runs on 10.0.0.1:2551", "if the entity has a method Inspect")
	b.picture("entity-in-memory")
	for page, link := range map[string]string{
		"outboxes": "Stuck receivers", "journal?id=trip/42": "Show the entity, with", "shards?type=trip&id=42": "Show the entity",
	} {
		b.run(chromedp.Navigate(server.URL + "/dashboard/#" + page))
		b.sees(soon, link)
		b.run(press(`main a[href^="#entity?"]`))
		b.sees(soon, "Stuck messages", "no exchange rate", "this entity")
	}
	b.quiet()
}
