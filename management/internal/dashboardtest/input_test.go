package dashboardtest

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
)

func TestTheSkipLinkStaysOnThePage(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	b.signIn(s.url + "/dashboard/#actors?sort=waiting")
	b.sees(soon, "Furthest behind")
	b.do(`document.querySelector(".skip").focus()`)
	b.run(chromedp.KeyEvent("\r"))
	require.Equal(t, "#actors?sort=waiting,main", b.value(`[location.hash, document.activeElement.id]`))
	b.quiet()
}

func TestAnyWrongTokenIsRefusedAndCanBeRetyped(t *testing.T) {
	t.Parallel()
	const right = "zwölf Boxkämpfer… 🎭"
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	handler, err := management.Handler(s.nodes["10.0.0.1"], management.Config{Token: right})
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(handler)
	server.Config.MaxHeaderBytes = 16 << 10
	server.Start()
	defer server.Close()
	defer b.run(chromedp.Navigate("about:blank")) // ends the event stream, for which the server would wait
	b.run(chromedp.Navigate(server.URL))
	b.sees(soon, "Alive")
	submit := func(token string) {
		b.do(`document.querySelector("#token").value = %q; document.querySelector(".signin button").focus()`, token)
		b.run(chromedp.KeyEvent("\r"))
	}
	for _, wrong := range []string{"the token of…", strings.Repeat("long", 10_000), "  ", "a\x00", "another token"} {
		submit(wrong)
		b.awaits("token,true", `[document.activeElement.id, document.activeElement.selectionStart === 0 && sessionStorage.length === 0]`)
		require.Equal(t, "1", b.value(`document.querySelectorAll(".signin [role=alert]").length`))
	}
	b.sees(soon, "That isn't the token of this node.")
	submit(right)
	b.sees(soon, "Entity types")
	b.noExceptions()
}

func TestTheLogPageKeepsInputAndChangesALevelOnlyOnRequest(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	const level = `select[aria-label="Level of 10.0.0.1:2551"]`
	levelOf := func(host string) zerolog.Level { return s.nodes[host].System().LogLevels()[""] }
	require.NoError(t, s.nodes["10.0.0.1"].System().SetLogLevel("", zerolog.InfoLevel))
	b.signIn(s.url + "/dashboard/#log")
	b.awaits("INFO", `document.querySelector(%q)?.value`, level)
	b.do(`const real = fetch;
		window.changes = 0;
		window.fetch = (url, options) => {
			changes += options.method === "PUT";
			return real(url, options);
		}`)
	b.run(chromedp.SendKeys(chromedp.CSS(level), kb.ArrowDown), chromedp.SendKeys(chromedp.CSS("input[name=path]"), "/user/ha"),
		chromedp.SendKeys(chromedp.CSS("input[name=text]"), "half a wo"))
	require.Equal(t, "0", b.value(`changes`))

	// A notice appears above the fields, and disappears again.
	const fields = `[document.activeElement.name, ...["input[name=text]", "input[name=path]", %q].map((s) => document.querySelector(s).value)]`
	s.reach("10.0.0.2", s.net.Cut)
	b.sees(soon, "The data of 10.0.0.2:2551 is missing")
	require.Equal(t, "text,half a wo,/user/ha,WARN", b.value(fields, level))
	s.reach("10.0.0.2", s.net.Heal)
	b.awaits("0", `document.querySelectorAll("main .notice").length`)
	require.Equal(t, "text,half a wo,/user/ha,WARN", b.value(fields, level))

	require.Equal(t, zerolog.InfoLevel, levelOf("10.0.0.1"))
	b.run(press(level + " + button"))
	b.awaits("warn", `document.querySelector(%q).closest("tr").cells[1].textContent`, level)
	require.Equal(t, zerolog.WarnLevel, levelOf("10.0.0.1"))
	b.noExceptions()
}

func TestAnErrorDoesNotOutliveItsPage(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	s.startCheckouts()
	b.signIn(s.url)
	b.sees(soon, "Entity types")
	b.do(`const real = fetch;
		window.fetch = (url, options) => (options.method === "PUT" || url.includes("/profiles/") ? Response.json({ detail: "no way" }, { status: 409 }) : real(url, options))`)
	for page, c := range map[string]struct{ button, refusal string }{
		"log":                             {"td button", "No way."},
		"runtime":                         {".filters button", "No way."},
		"sagas?status=parked&id=order/17": {"button[name=Retry]", "No way."},
		"entity":                          {".finding button", "names no entity"},
	} {
		isShown := func() { b.awaits("true", `Boolean(document.querySelector(%q))`, "main "+c.button) }
		leave := func() {
			b.open("network")
			b.sees(soon, "There is only one member.")
		}
		leave()
		b.open(page)
		isShown()
		b.do(`for (const field of document.querySelectorAll("input[name=entity]")) field.value = "/user/till"`)
		b.run(press("main " + c.button))
		b.sees(soon, c.refusal)
		leave()
		b.open(page)
		isShown()
		require.NotContains(t, b.text(), c.refusal, page)
	}
	b.quiet()
}

func TestLongNamesFitAPhoneAndAllLinksHaveATarget(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	s.startCheckouts()
	long, sys := strings.Repeat("w", 160), s.nodes["10.0.0.1"].System()
	sites := s.startSites()
	for range 3 {
		sites.Ref(long).Tell(crawl{Blocks: true})
	}
	_, err := sys.Spawn(long, func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
	require.NoError(t, err)
	require.NoError(t, sys.SetLogLevel("/user/"+long, zerolog.DebugLevel))
	require.NoError(t, s.journal.Append(t.Context(), "site/"+long, actor.Epoch{}, []persistence.Event{{Seq: 1, Name: long}}))
	sys.Log().Warn().Str("actor", "/user/"+long).Str(long, long).Msg(long)
	sys.Drop(sites.Ref(long).PID(), crawl{}, actor.PID{}, actor.DropOverloaded)

	b.size(375, 700)
	b.signIn(s.url + "/dashboard/#sagas")
	for i, page := range [][2]string{
		{"sagas", "order/17"}, {"actors?path=/user/" + long, "Watched by"}, {"log", "Take back"}, {"actors?sort=waiting", "/system/sharding-site"},
		{"journal?id=" + url.QueryEscape("site/"+long), "Events 1 to 1"}, {"letters", long}, {"busiest", "handling"}, {"data?key=pens", "pencils"},
		{"shards?type=site&id=" + long, "belongs to"}, {"entity?type=site&id=" + long, "Stuck messages"}, {"actors?node=" + long, "has been removed"},
	} {
		b.open(page[0])
		b.sees(soon, page[1])
		b.picture(fmt.Sprint("phone-", i))
		require.Equal(t, "true", b.value(`document.documentElement.scrollWidth <= 375`), "%s is too wide", page[0])
		require.Equal(t, "true", b.value(`(({ left, right }) => left >= 0 && right <= 375)(document.querySelector("nav [aria-current]").getBoundingClientRect())`), "the tab of %s is out of view", page[0])
		require.Equal(t, "0", b.value(`document.querySelectorAll('main a:not([href]), main a[href="#"]').length`), page[0])
	}

	// A copied link works in another window.
	b.open("actors")
	b.sees(soon, "checkout")
	other := newBrowser(t)
	other.signIn(b.value(`[...document.querySelectorAll("main a")].find((a) => a.textContent === "checkout").href`))
	other.sees(soon, "EUR")
	b.noExceptions()
}
