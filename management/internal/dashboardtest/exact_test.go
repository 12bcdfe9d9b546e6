package dashboardtest

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit"
)

// crawl is the message of a site.
type crawl struct{ Blocks bool }

// site is an entity that can block until the test ends.
type site struct{ test context.Context }

func (s site) Receive(_ *actor.Context, m crawl) {
	if m.Blocks {
		<-s.test.Done()
	}
}

func (site) Inspect() any { return map[string]uint64{"checksum": math.MaxUint64} }

// startSites starts the entity type site on the first node.
func (s *shop) startSites() *sharding.Sharding[crawl] {
	cl := s.nodes["10.0.0.1"]
	require.NoError(s.t, codec.Register[crawl](cl.System().Registry(), "shop.Crawl"))
	sites, err := sharding.Start(cl, sharding.Config[crawl]{
		Name: "site", Role: "checkout", Shards: 8, New: func(*sharding.Entity) actor.Receiver[crawl] { return site{s.t.Context()} },
	})
	require.NoError(s.t, err)
	return sites
}

// longID is an entity id of nearly the maximum length, all of whose bytes are escaped in a path.
var longID = strings.Repeat("ü", 82) + "/?#%"

func TestShardsAnswersForExactlyTheGivenID(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	sites := s.startSites()
	b.signIn(s.url + "/dashboard/#shards?type=site")
	b.sees(soon, "Find an entity")
	answerFor := func(id, shown string) string { return fmt.Sprintf("%s belongs to shard %d", shown, sites.ShardOf(id)) }
	for _, id := range [][2]string{{"a", "a"}, {" a ", `" a "`}, {"..", ".."}} {
		b.do(`document.querySelector("#id").value = %q; document.querySelector("#id").form.requestSubmit()`, id[0])
		b.sees(soon, answerFor(id[0], id[1]))
	}
	b.do(`history.back()`)
	b.sees(soon, answerFor(" a ", `" a "`))
	require.Equal(t, " a ", b.value(`document.querySelector("#id").value`))
	b.quiet()
}

func TestLargeNumbersKeepTheirDigits(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	sites := s.startSites()
	sites.Ref("a").Tell(crawl{})
	data, err := ddata.Start(s.nodes["10.0.0.1"], ddata.Config{Name: "accounts"})
	require.NoError(t, err)
	debt, err := ddata.Use[ddata.PNCounter](data, "..")
	require.NoError(t, err)
	_, err = debt.Update(t.Context(), ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(math.MaxInt64 - 2) })
	require.NoError(t, err)

	b.signIn(s.url + "/dashboard/#data?data=accounts&key=..")
	b.sees(soon, "9223372036854775805")
	b.open("actors?path=/sharding/site/a")
	b.sees(soon, `"checksum": 18446744073709551615`)
	b.noExceptions() // the site may not have started at first
}

func TestIDsAreReadableAndTheirLinksLeadToThem(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	sites := s.startSites()
	sites.Ref(longID).Tell(crawl{})
	s.nodes["10.0.0.1"].System().Drop(sites.Ref(longID).PID(), crawl{}, actor.PID{}, actor.DropOverloaded)

	b.signIn(s.url + "/dashboard/#letters")
	b.sees(soon, "/sharding/site/"+longID)
	b.run(press(`main a[href^="#entity?"]`))
	b.sees(soon, "site "+longID, "Runs on")
	b.run(press(`main a[href^="#actors?"]`))
	b.sees(soon, "checksum")
	require.True(t, strings.HasSuffix(b.value(`document.querySelector("aside h2").textContent`), "/"+longID))
	require.NotContains(t, b.text(), url.PathEscape("ü"))
	b.run(press(`aside a`))
	b.sees(soon, "site "+longID, "Runs on")
	b.quiet()
}

func TestTheHeadlineAddsUpTheLostMessagesOfAllNodes(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	b.signIn(s.url + "/dashboard/#runtime")
	b.sees(soon, "GOMAXPROCS")
	// The figures are replaced, so that the rates don't depend on the speed of the machine.
	b.do(`const real = fetch;
		let second = 0;
		window.fetch = async (url, options) => {
			const answer = await real(url, options);
			if (!url.includes("api/v1/nodes")) return answer;
			const body = await answer.json();
			second++;
			body.nodes.forEach(({ figures }, i) => figures && Object.assign(figures, { findings: [], time: new Date(second * 1000), deadLetters: second * [30, 12][i] }));
			return Response.json(body);
		}`)
	b.open("overview")
	b.awaits("42 messages a second are lost", `document.querySelector("h1")?.textContent`)
	b.sees(soon, "On all members")
	b.quiet()
}

func TestDeadLettersAreExplainedAndNameTheFailedNode(t *testing.T) {
	t.Parallel()
	const lost = "10.0.0.2:2551"
	s, b := newShop(t, "10.0.0.1", "10.0.0.2", "10.0.0.3"), newBrowser(t)
	cl, sites := s.nodes["10.0.0.1"], s.startSites()
	till := cl.System().RefOf(actor.Location{System: "shop", Addr: lost, UID: s.nodes["10.0.0.2"].Self().UID, Path: "/user/till"})
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#letters")
	s.reach("10.0.0.2", s.net.Cut)
	defer s.reach("10.0.0.2", s.net.Heal) // so that it learns that it was removed
	require.NoError(t, cl.Down(lost))
	cl.System().Drop(sites.Ref("a").PID(), crawl{}, actor.PID{}, actor.DropUnreachable) // as if the lost node had hosted the site
	b.sees(soon, "/sharding/site/a\tunreachable\ton 10.0.0.1, around the failure of "+lost)

	// A node records only some dead letters each second, so the messages are repeated.
	reason := adminapi.ReasonNamed("quarantined")
	testkit.Eventually(t, patience, func() error {
		till.Tell(add{})
		if text := b.text(); !strings.Contains(text, "quarantined\t10.0.0.1 → "+lost+" removed") {
			return fmt.Errorf("no row names the lost node:\n%s", text)
		}
		return nil
	})
	for range 300 { // more than the page lists
		till.Tell(add{})
	}
	b.sees(soon, reason.Meaning, reason.Advice, " for "+lost+" removed", "This is a sample: ")
	b.picture("letters-explained")
	b.noExceptions()
}

// The page must divide by the time between two answers of a node, however late a refresh ends.
func TestASlowMemberDoesNotDistortTheTrafficOfOthers(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	b.signIn(s.url + "/dashboard/#runtime")
	b.sees(soon, "GOMAXPROCS")
	// The clock is replaced. The first node sends 10 messages a second, and the second is slow in every other refresh.
	b.do(`const real = fetch;
		let now = Date.now(), refreshes = 0, answered;
		Date.now = () => now;
		window.fetch = async (url, options) => {
			if (!url.includes("associations")) return real(url, options);
			if (url.includes("10.0.0.1")) {
				now += 1000;
				answered = new Promise((wake) => setTimeout(wake, 200));
				const text = JSON.stringify({ associations: [{ node: "10.0.0.2:2551", sent: now / 100 }] });
				return { ok: true, text: async () => text };
			}
			await answered;
			now += refreshes++ %% 2 ? 3000 : 0;
			return Response.json({ associations: [] });
		};
		window.rates = [];
		setInterval(() => (rates[refreshes] = document.querySelector(".matrix button")?.textContent.trim()), 50)`)
	b.open("network")
	b.awaits("true", `rates.length > 4`)
	require.Equal(t, "10", b.value(`[...new Set(rates.filter((rate) => rate > 0))]`))
	b.quiet()
}

func TestBusiestPointsToASlowEntityAndItsMessage(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1"), newBrowser(t)
	sites := s.startSites()
	for range 6 {
		sites.Ref("slow.example/a b").Tell(crawl{Blocks: true})
	}
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#busiest")
	b.awaits("slow.example/a b,5", `((row) => row && [row.cells[0].textContent, row.cells[4].textContent])(document.querySelector('[aria-label="Most messages waiting"] tbody tr'))`)
	b.sees(soon, "handling dashboardtest.crawl")
	b.picture("busiest-slow")
	b.run(press(`[aria-label="Most messages waiting"] a`))
	b.sees(soon, "/slow.example/a b", "the actor is busy")
	require.NotContains(t, b.text(), "%2F")
	b.sees(soon, "site slow.example/a b")
	b.quiet()
}

func TestServicesTopicsAndDistributedDataAreListed(t *testing.T) {
	t.Parallel()
	s, b := newShop(t, "10.0.0.1", "10.0.0.2"), newBrowser(t)
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#services")
	b.sees(soon, "tills\tdashboardtest.add\t2\t", "10.0.0.2:2551/user/till", "prices\tany\t1\t10.0.0.1:2551/user/till\t10.0.0.2")
	b.open("data")
	b.sees(soon, "Keys of stock", "ink", "pencils")
	b.run(press(`a[href$="key=pens"]`))
	b.awaits("200", `document.querySelector(".card pre")?.textContent`)
	b.quiet()
}
