package dashboardtest

import (
	"fmt"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// soon limits waits that take less than a second on an idle machine.
const soon = 30 * time.Second

func (b *browser) signIn(url string) {
	b.t.Helper()
	b.run(chromedp.Navigate(url), chromedp.SendKeys(chromedp.CSS("#token"), token+"\r"))
}

func TestPagesShowTheirDataAndFitThreeWidthsInBothThemes(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4")
	s.startCheckouts()
	b := newBrowser(t)
	b.size(1280, 800)
	b.run(chromedp.Navigate(s.url))
	b.sees(soon, "Alive", "Ready", "Token")
	b.named()
	b.picture("signin")
	b.signIn(s.url)
	b.sees(soon, "4 members up, all reachable")
	for _, page := range []struct{ name, address, want string }{
		{"overview", "overview", "Projections are stuck"},
		{"busiest", "busiest", "Slow turns"},
		{"shards", "shards?id=cart-49", "64 shards, 300 entities"},
		{"actors", "actors?path=/user/checkout", "EUR"},
		{"top", "actors?sort=oldest", "stuck"},
		{"timeline", "timeline", "10.0.0.4:2551 is up"},
		{"network", "network?from=10.0.0.1:2551&to=10.0.0.2:2551", "Since they have known each other"},
		{"log", "log", "paid"},
		{"projections", "projections", "ink is sold out"},
		{"sagas", "sagas?id=order/17", "compensation of \"charge\": the bank is closed"},
		{"runtime", "runtime?node=10.0.0.2:2551", "GOMAXPROCS"},
		{"letters", "letters", "dashboardtest.order"},
		{"services", "services", "10.0.0.4"},
		{"data", "data?prefix=pen&key=pens", "400"},
		{"journal", "journal?id=cart/ada", "Events 1 to 3 of 3"},
	} {
		b.run(chromedp.Navigate(s.url + "/dashboard/#" + page.address))
		b.sees(soon, page.want)
		for _, theme := range []string{"light", "dark"} {
			b.theme(theme)
			for _, width := range []int{1280, 800, 360} {
				b.size(width, 800)
				b.picture(fmt.Sprint(page.name, "-", theme, "-", width))
				require.LessOrEqual(t, result(b, chromedp.Evaluate[int]("document.documentElement.scrollWidth")), width, "%s is too wide", page.name)
				require.Zero(t, result(b, chromedp.Evaluate[float64]("scrollY")), "%s has moved by itself", page.name)
			}
		}
		b.named()
		b.quiet()
	}
	b.size(1280, 800)
	b.run(press(".tools button:last-child"), chromedp.SendKeys(chromedp.CSS("#token"), "another token\r"))
	b.sees(soon, "That isn't the token of this node.", "Alive")
	b.picture("refused")
}

// The page follows the log while it is open, and can change the log levels.
func TestTheLogPageShowsNewLinesFiltersThemAndSetsLogLevels(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1", "10.0.0.2")
	b := newBrowser(t)
	s.nodes["10.0.0.2"].System().Log().Warn().Str("part", "till").Msg("little change")
	b.signIn(s.url + "/dashboard/#log")
	b.sees(soon, "little change", "part=till")
	s.nodes["10.0.0.2"].System().Log().Info().Msg("sold a pen")
	b.sees(soon, "sold a pen")
	s.nodes["10.0.0.1"].System().Log().Info().Msg("sold some ink")
	b.sees(soon, "sold some ink")
	b.run(chromedp.SendKeys(chromedp.CSS("input[name=path]"), "/user/till\r"))
	b.sees(soon, "/user/till on 10.0.0.1", "/user/till on 10.0.0.2")
	require.Equal(t, zerolog.DebugLevel, s.nodes["10.0.0.2"].System().LogLevels()["/user/till"])
	b.run(chromedp.Navigate(s.url + "/dashboard/#log?text=pencil&node=10.0.0.2:2551"))
	b.sees(soon, "Nothing so far")
	s.nodes["10.0.0.2"].System().Log().Info().Msg("sold a pencil")
	b.sees(soon, "sold a pencil")
	require.NotContains(t, b.text(), "little change")
	b.quiet()
}

// The page shows the functions of a profile, and offers it as a file.
func TestTheRuntimePageRecordsProfilesAndOffersThemAsFiles(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1", "10.0.0.2")
	b := newBrowser(t)
	b.size(1280, 800)
	b.signIn(s.url + "/dashboard/#runtime?node=10.0.0.2:2551")
	for _, kind := range []string{"goroutine", "heap", "mutex", "cpu", "trace"} {
		b.sees(soon, "GOMAXPROCS", "Record")
		b.run(chromedp.Evaluate[chromedp.Void](`for (const [name, value] of [["kind", "`+kind+`"], ["length", "1"]]) {
			const select = document.querySelector("select[name=" + name + "]");
			select.value = value;
			select.dispatchEvent(new Event("change"));
		}`), press(".filters button"))
		b.sees(soon, "Save "+kind+"-10.0.0.2_2551")
		b.picture("profile-" + kind)
		if kind == "goroutine" {
			b.sees(soon, "github.com/troupe-go/troupe/", "With what it calls", "Click one to see it closer.")
			require.Greater(t, result(b, chromedp.Evaluate[int](`document.querySelectorAll(".flame button").length`)), 10)
			b.run(chromedp.Evaluate[chromedp.Void](`document.querySelectorAll(".flame button")[1].click()`))
			b.sees(soon, "Show all")
			b.run(chromedp.Click(chromedp.CSS("a[download]"))) // the content security policy must allow the download
		}
	}
	b.quiet()
}

// promptly is how long the page may take to show what its node knows.
const promptly = 2 * time.Second

// The page learns of joining and leaving members through events, not only by polling. With -drills the
// test also times the page, excluding the time that the cluster takes to notice. The best of five
// rounds counts.
func TestMembersComeAndGo(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1", "10.0.0.2")
	b := newBrowser(t)
	b.signIn(s.url + "/dashboard/#timeline")
	b.sees(soon, "10.0.0.2:2551 is up", "Live")
	// The page will poll only once more, which isn't enough to see two changes.
	b.run(chromedp.Evaluate[chromedp.Void](`{ const set = setTimeout; window.setTimeout = (f, ms) => ms < 1000 && set(f, ms) }`))

	serving := s.nodes["10.0.0.1"]
	members := func(want int) func() bool { return func() bool { return len(serving.Members()) == want } }
	unreachable := func(want int) func() bool { return func() bool { return len(serving.Unreachable()) == want } }
	changes := []struct {
		text  string
		make  func()
		known func() bool
	}{
		{"10.0.0.3:2551 is up", func() { s.open("10.0.0.3"); <-s.nodes["10.0.0.3"].Up().Done() }, func() bool { return s.up("10.0.0.3") }},
		{"10.0.0.3:2551 was removed", func() { s.stop("10.0.0.3") }, members(2)},
		{"10.0.0.2:2551 can't be reached", func() { s.net.Cut("10.0.0.1:2551", "10.0.0.2:2551") }, unreachable(1)},
		{"10.0.0.2:2551 can be reached again", func() { s.net.Heal("10.0.0.1:2551", "10.0.0.2:2551") }, unreachable(0)},
	}
	fastest := map[string]time.Duration{}
	for round := 1; round <= 5; round++ {
		late := false
		for _, c := range changes {
			c.make()
			require.Eventually(t, c.known, soon, time.Millisecond)
			took := b.shows(c.text, round)
			if best, known := fastest[c.text]; !known || took < best {
				fastest[c.text] = took
			}
			late = late || fastest[c.text] > promptly
		}
		if !late || !*drills {
			break
		}
	}
	t.Log(fastest)
	for text, took := range fastest {
		if *drills {
			require.LessOrEqual(t, took, promptly, text)
		}
	}
	b.quiet()
}

// The focus of a keyboard user stays in its place while the page changes around it.
func TestKeyboardFocusStaysInPlaceWhileThePageChanges(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	b := newBrowser(t)
	b.signIn(s.url + "/dashboard/#actors")
	b.sees(soon, "checkout")
	focused := func() string {
		return result(b, chromedp.Evaluate[string](`document.activeElement.getAttribute("aria-label") ?? document.activeElement.textContent`))
	}
	for range 30 {
		b.run(chromedp.KeyEvent("\t"))
		if focused() == "Children of /user/checkout" {
			break
		}
	}
	require.Equal(t, "Children of /user/checkout", focused())
	b.run(chromedp.KeyEvent("\r"))
	b.sees(soon, "payment", "mail", "stock")
	require.Equal(t, "Children of /user/checkout", focused())
	b.run(chromedp.KeyEvent("\t"), chromedp.KeyEvent("\r"))
	b.sees(soon, "EUR")
	require.Equal(t, "checkout", focused())
	b.quiet()
}

// A node is cut off: the page shows who can't reach it, and where its shards go.
func TestShardsMoveFromALostNode(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4", "10.0.0.5")
	b := newBrowser(t)
	b.size(1280, 800)
	b.theme("dark")
	b.signIn(s.url + "/dashboard/#shards")
	b.sees(soon, "64 shards, 300 entities", "None since")
	s.reach("10.0.0.3", s.net.Cut)
	defer s.reach("10.0.0.3", s.net.Heal) // so that it learns that it was removed
	b.sees(soon, "10.0.0.3 unreachable")
	b.picture("shards-unreachable")
	b.run(chromedp.Navigate(s.url + "/dashboard/#overview"))
	b.sees(soon, "1 member can't be reached, 4 up", "10.0.0.3:2551 can't be reached by any other member")
	b.picture("overview-unreachable")

	b.run(chromedp.Navigate(s.url + "/dashboard/#shards"))
	b.sees(soon, "10.0.0.3 unreachable")
	require.NoError(t, s.nodes["10.0.0.1"].Down("10.0.0.3:2551"))
	b.sees(soon, "10.0.0.3 → 10.0.0.2")
	b.picture("shards-moved")
	b.quiet()
}

func TestTheOverviewShowsTheLagOfProjections(t *testing.T) {
	t.Parallel()
	s := newShop(t, "10.0.0.1")
	b := newBrowser(t)
	b.size(1280, 800)
	b.signIn(s.url)
	b.sees(soon, "Projection lag", "up to date", "ink is sold out")
	rows := result(b, chromedp.Evaluate[string](`document.querySelector('table[aria-label="Projection lag"] tbody').innerText`))
	require.Regexp(t, `(?s)^stock.*ink is sold out.*\d m?s\s+sales.*up to date\s+0 ms`, rows)
	b.quiet()
}
