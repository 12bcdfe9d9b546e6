package dashboardtest

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/sharding"
)

// Texts of the warning in the bar.
const (
	isOld     = "This data is old. It is from "
	hasNoData = "There is no data."
)

// greenElements counts the visible elements that have the colour of a good status.
const greenElements = `(() => {
	const probe = document.head.appendChild(document.createElement("meta"));
	probe.style.color = "var(--good)";
	const green = getComputedStyle(probe).color;
	probe.remove();
	return [...document.body.querySelectorAll("*")].filter((e) => [getComputedStyle(e).color, getComputedStyle(e).backgroundColor].includes(green)).length;
})()`

// warnsEverywhere checks that the warning is in view at the end of the page, and that nothing is green.
func (b *browser) warnsEverywhere() {
	b.t.Helper()
	b.do(`scrollTo(0, 1e6)`)
	require.Equal(b.t, "true", b.value(`(({ top, bottom }) => top >= 0 && bottom <= innerHeight)(document.querySelector(".outdated").getBoundingClientRect())`))
	require.Equal(b.t, "0", b.value(greenElements))
	require.NotContains(b.t, b.text(), "Live")
	b.do(`scrollTo(0, 0)`)
}

// knowsTheDashboardOf waits until the page has learnt the link to a member, which it does in the background.
func (b *browser) knowsTheDashboardOf(node string) {
	b.t.Helper()
	b.do(`import("./cluster.js").then((module) => (window.servers = module.servers))`)
	b.awaits("true", `Boolean(window.servers?.get(%q)?.url)`, node)
}

// watched has a text that each page shows once it has data. The pages have different intervals and
// sources, and the sign-in page has no token.
var watched = map[string]string{
	"overview": "2 members up, all reachable", "log": "opened on", "timeline": "is up", "entity?type=cart&id=ada": "Runs on", "signin": "Alive",
}

// watchedInDrills has the other pages. Each needs a window, which is too slow for every run.
var watchedInDrills = map[string]string{
	"busiest": "Slow turns", "shards": "Hosts", "actors": "Waiting", "network": "Messages a second", "letters": "Node", "services": "Topics",
	"data": "Keys of", "journal": "stored events", "projections": "No node runs", "outboxes": "No node has", "sagas": "No node runs", "runtime": "GOMAXPROCS",
}

// watch opens a window for each watched page.
func watch(t *testing.T, f *fleet) map[string]*browser {
	pages := maps.Clone(watched)
	if *drills {
		maps.Copy(pages, watchedInDrills)
	}
	url, windows := f.url["serving"], map[string]*browser{}
	for page := range pages {
		b := newBrowser(t)
		b.size(900, 400)
		windows[page] = b
		if page == "signin" {
			b.run(chromedp.Navigate(url))
		} else {
			b.signIn(url + "#" + page)
		}
	}
	for page, b := range windows {
		b.sees(soon, pages[page])
		b.awaits("true", greenElements+" > 0")
		if page != "signin" {
			b.knowsTheDashboardOf(f.addr["seed"])
		}
		// The page itself notes when it warns, because the test is slow to look at many windows.
		b.do(`new MutationObserver(() => { window.warnedAt = document.querySelector(".outdated") && (window.warnedAt ?? Date.now()) })
			.observe(document.querySelector("#bar"), { childList: true })`)
	}
	return windows
}

// With -drills, the test also checks that each page warns within ten seconds.
func TestEveryPageWarnsThatItsNodeIsLostAndRecovers(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "seed", "serving")
	windows := watch(t, f)
	for _, fault := range []struct {
		name        string
		cause, undo func()
	}{
		{"frozen", func() { f.Freeze("serving") }, func() { f.Resume("serving") }},
		{"killed", func() { f.Kill("serving") }, func() { f.Restart("serving") }},
	} {
		fault.cause()
		began := time.Now()
		for page, b := range windows {
			b.sees(soon, isOld)
			took := time.UnixMilli(result(b, chromedp.Evaluate[int64](`window.warnedAt`))).Sub(began)
			t.Logf("%s, %s: warned after %v", fault.name, page, took)
			if *drills {
				require.Less(t, took, 10*time.Second, page)
			}
			from, err := time.Parse(time.RFC3339, b.value(`document.querySelector(".outdated time").dateTime`))
			require.NoError(t, err)
			require.WithinRange(t, from, began.Add(-soon), time.Now())
			b.warnsEverywhere()
			b.picture(fault.name + "-" + strings.Split(page, "?")[0])
			if page == "signin" {
				b.sees(soon, "Its health is unknown")
				require.NotContains(t, b.text(), "Alive")
				continue
			}
			b.awaits(f.url["seed"]+"#"+page, `document.querySelector(".outdated a")?.href`)
		}
		fault.undo()
		for _, b := range windows {
			b.awaits("true", `!document.querySelector(".outdated") && `+greenElements+" > 0")
			b.noExceptions()
		}
	}

	b := windows["timeline"]
	f.Kill("serving")
	b.sees(soon, isOld)
	b.signIn(b.value(`document.querySelector(".outdated a").href`))
	b.sees(soon, "Live", f.addr["serving"]+" can't be reached")
}

func TestAPageThatIsOpenedWhileItsNodeIsDeadHasNoData(t *testing.T) {
	t.Parallel()
	f, b := newFleet(t, "serving"), newBrowser(t)
	b.signIn(f.url["serving"])
	b.sees(soon, "1 member up")
	f.Kill("serving")
	b.sees(soon, isOld)
	b.open("letters")
	b.sees(soon, hasNoData, "This page's data is unknown.")
	require.NotContains(t, b.text(), "1 member up")
	b.warnsEverywhere()
	b.noExceptions()
}

func TestANodeThatIsInNoClusterSaysSoAndStillOffersTheOthers(t *testing.T) {
	t.Parallel()
	f, b := newFleet(t, "seed", "serving"), newBrowser(t)
	b.signIn(f.url["serving"] + "#projections")
	b.sees(soon, "No node runs a projection.")
	b.knowsTheDashboardOf(f.addr["seed"])
	f.Kill("serving")
	f.Kill("seed") // so the restarted node can't join
	f.Restart("serving")
	b.sees(soon, "This node is in no cluster.", "No cluster")
	b.warnsEverywhere()
	require.Equal(t, f.url["seed"]+"#projections", b.value(`document.querySelector(".outdated a")?.href`))
	b.open("actors?node=" + f.addr["seed"])
	b.sees(soon, "This page's data is unknown.")
	require.NotContains(t, b.text(), "has been removed")
	b.noExceptions()
}

func TestTheLogKeepsItsOrderAndItsDigitsThroughARestart(t *testing.T) {
	t.Parallel()
	f, b := newFleet(t, "seed", "serving"), newBrowser(t)
	b.signIn(f.url["serving"] + "#log?text=opened")
	old, restarted := "opened on "+f.addr["seed"], "opened on "+f.addr["serving"]
	b.sees(soon, old, restarted, "uid=18446744073709551615")
	f.Kill("serving")
	b.sees(soon, isOld)
	f.Restart("serving")
	b.shows(restarted, 2)
	// The seed's kept warning is sent again once the restarted node has joined, so at the latest now.
	b.awaits("true", `!document.querySelector("main .notice, .outdated")`)
	lines := result(b, chromedp.Evaluate[[]string](`[...document.querySelectorAll(".log li")].map((li) => (li.querySelector(".said > span") ?? li).textContent)`))
	require.Equal(t, []string{restarted, "The connection broke here, so lines may be missing.", restarted, old}, lines)
	b.noExceptions()
}

func TestASelectedNodeThatFailsIsNeverShownAsEmpty(t *testing.T) {
	t.Parallel()
	const lost = "10.0.0.2:2551"
	s, b := newShop(t, "10.0.0.1", "10.0.0.2", "10.0.0.3"), newBrowser(t)
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#letters?node=" + lost)
	b.sees(soon, "Live", lost)
	s.reach("10.0.0.2", s.net.Cut)
	defer s.reach("10.0.0.2", s.net.Heal) // so that it learns that it was removed
	b.sees(soon, isOld, lost+" can't be reached")
	b.warnsEverywhere()
	b.picture("selected-unreachable")

	for page, want := range map[string]string{
		"overview": "cover only 2 of 3 members", "network": "unknown", "outboxes": "Unknown: 1 node didn't answer", "sagas": "Unknown: 1 node didn't answer",
		"projections": "The data of " + lost + " is missing", "busiest": "The data of " + lost + " is missing", "letters": "The data of " + lost + " is missing",
		"log": "The data of " + lost + " is missing", "shards": "at least",
	} {
		b.open(page)
		b.sees(soon, want)
		b.picture("partial-" + page)
	}

	require.NoError(t, s.nodes["10.0.0.1"].Down(lost))
	for _, page := range []string{"letters", "actors", "log", "timeline", "services", "data", "journal", "runtime"} {
		b.open(page + "?node=" + lost)
		b.awaits("true", `document.title.startsWith("Not current") && document.title.includes(document.querySelector("h1")?.textContent)`)
		b.sees(2*soon, hasNoData, lost+" has been removed", "Timeline shows when it left")
		require.Equal(t, lost+" (no member)", b.value(`document.querySelector("main select").selectedOptions[0].text`), page)
		b.picture("removed-" + page)
	}
	b.run(press("main .notice a:last-of-type"))
	b.sees(soon, "GOMAXPROCS", "Live")
	b.noExceptions()
}

func TestPagesWithNothingToShowSayWhereToLook(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#journal?node=10.0.0.2:2551")
	b.sees(soon, "These members show stored events: 10.0.0.1:2551")
	b.picture("journal-elsewhere")
	b.run(press("main p a"))
	b.sees(soon, "cart/ada")

	b.open("shards?type=basket&id=7")
	b.sees(soon, "This node hasn't started the type basket")
	b.open("data?data=prices")
	b.sees(soon, "This node has no data named prices")

	// The coordinator of this type runs on the third node, and can't move while that node is unreachable.
	for _, cl := range []*cluster.Cluster{s.join("10.0.0.3", "rooms"), s.nodes["10.0.0.1"]} {
		_, err := sharding.Start(cl, sharding.Config[add]{Name: "room", Role: "rooms", New: func(*sharding.Entity) actor.Receiver[add] { return &cart{} }})
		require.NoError(t, err)
	}
	b.open("shards?type=room")
	b.sees(soon, "Hosts", "coordinator", "10.0.0.3:2551")
	s.reach("10.0.0.3", s.net.Cut)
	defer s.reach("10.0.0.3", s.net.Heal)
	b.sees(soon, "The hosts of the shards are unknown", "an unreachable member on Overview")
	require.NotContains(t, b.text(), "0 shards")
	b.picture("shards-without-coordinator")
	b.noExceptions()
}
