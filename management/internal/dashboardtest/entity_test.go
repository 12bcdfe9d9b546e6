package dashboardtest

import (
	"fmt"
	"math"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/outboxtest"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
)

// openDispatch starts a node with trips, and returns the server of its dashboard.
func openDispatch(t *testing.T) (*outboxtest.Dispatch, *httptest.Server) {
	s, journal := newShop(t, "10.0.0.1"), persistence.NewMemory()
	cl := s.join("10.0.0.2", outboxtest.Role)
	d, err := outboxtest.OpenDispatch(journal, cl)
	require.NoError(t, err)
	handler, err := management.Handler(cl, management.Config{Token: token, Journal: journal})
	require.NoError(t, err)
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	<-cl.Up().Done()
	return d, server
}

func TestAnEntityIsShownWithItsPast(t *testing.T) {
	t.Parallel()
	d, server := openDispatch(t)
	b := newBrowser(t) // closes before the server, which would wait for its event stream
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
	require.NotContains(t, b.text(), journals.HandledName)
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

func TestALinkLeadsToAnEventAndItsChanges(t *testing.T) {
	t.Parallel()
	d, server := openDispatch(t)
	b := newBrowser(t)
	for range 80 {
		require.NoError(t, d.Run(t.Context(), "42", outboxtest.Drive{Metres: 10}))
	}
	_, err := actor.Ask(t.Context(), d.Drivers.Ref("7"), outboxtest.Rename{Name: "Bert"})
	require.NoError(t, err)
	_, err = chromedp.Call(b.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Tokyo"})
	require.NoError(t, err)
	const selectionIsVisible = `(() => {
		const event = document.querySelector(".history .chosen button"), box = event.getBoundingClientRect();
		return event.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2));
	})()`
	page := server.URL + "/dashboard/#entity?"
	b.signIn(page)
	b.sees(soon, "It doesn't start the entity.")
	for _, link := range []struct{ width, event int }{{360, 20}, {1280, 30}, {1280, 60}} {
		b.size(link.width, 800)
		b.run(chromedp.Navigate(fmt.Sprint(page, "type=trip&id=42&at=", link.event)))
		b.sees(soon, fmt.Sprint("Changed by event ", link.event), fmt.Sprintf("Metres\t%d\t%d", 10*link.event-10, 10*link.event), "GMT+9")
		require.True(t, result(b, chromedp.Evaluate[bool](selectionIsVisible)), "event %d", link.event)
		require.NotContains(t, b.text(), "Fare\t")
		b.picture(fmt.Sprint("entity-linked-", link.event))
	}

	b.run(chromedp.Evaluate[chromedp.Void](`document.querySelector(".history").scrollTop = 0`))
	require.NoError(t, d.Run(t.Context(), "42", outboxtest.Drive{Metres: 4711}))
	b.size(1281, 800) // refreshes the page at once
	b.sees(soon, "4711")
	require.False(t, result(b, chromedp.Evaluate[bool](selectionIsVisible)), "a refresh has undone the user's scrolling")
	b.run(press("button[name=earlier]"))
	b.sees(soon, "Newest events", "Metres\t590\t600")

	b.run(chromedp.Navigate(page + "type=driver&id=7&at=1"))
	b.sees(soon, "the whole state is new", "Name\t–\t\"Bert\"")
	for _, mistyped := range []string{"24", "25&at=3"} {
		b.run(chromedp.Navigate(page + "type=trip&id=" + mistyped))
		b.sees(soon, "no such entity: trip/"+mistyped[:2])
	}
	b.picture("entity-unknown")
	b.quiet()
}

func TestChangesNameThePlacesThatDiffer(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	b := newBrowser(t)
	b.run(chromedp.Navigate(s.url + "/dashboard/"))
	b.run(chromedp.Evaluate[chromedp.Void](`void import("./changes.js").then((m) => { window.changes = m.changes; document.body.append("imported"); })`))
	b.sees(soon, "imported")
	for values, want := range map[string]string{
		`{a: {b: 1, c: 2}}, {a: {c: 2, b: 1}}`: `[]`,
		`{a: {b: 1}}, {a: {"x y": null}}`:      `[{"path":"a[\"x y\"]","after":null},{"path":"a.b","before":1}]`,
		`[1, 2, 3, 4], [1, 3, 4]`:              `[{"path":"[1]","before":2}]`,
		`[5], [5, 5]`:                          `[{"path":"[1]","after":5}]`,
		`{}, {constructor: 1}`:                 `[{"path":"constructor","after":1}]`,
		`JSON.rawJSON("9007199254740992"), JSON.rawJSON("9007199254740993")`: `[{"path":"","before":9007199254740992,"after":9007199254740993}]`,
	} {
		require.Equal(t, want, result(b, chromedp.Evaluate[string]("JSON.stringify(changes("+values+"))")), values)
	}
}
