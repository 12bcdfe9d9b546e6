package main

import (
	"bytes"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/outboxtest"
)

// openDispatch adds a node, which is the only one that hosts trips.
func (s *shop) openDispatch() *outboxtest.Dispatch {
	d, err := outboxtest.OpenDispatch(s.journal, s.join("10.0.0.4", 4004, outboxtest.Role))
	require.NoError(s.t, err)
	time.Sleep(time.Until(time.Date(2000, 1, 1, 0, 1, 0, 0, time.UTC))) // in virtual time, let the node join and the couriers start
	return d
}

// enterWords is like enter, for arguments with spaces and quotes.
func (s *shop) enterWords(args ...string) string {
	var out bytes.Buffer
	env := map[string]string{"TROUPE_NODE": "http://10.0.0.1:8558", "TROUPE_TOKEN": token}
	run(shell{out: &out, err: &out, getenv: func(name string) string { return env[name] }, http: s.managements}, args)
	return out.String()
}

func TestThePageAboutEntitiesShowsWhatIsPrinted(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		require.NoError(t, s.openDispatch().Run(t.Context(), "42",
			outboxtest.Request{Rider: "ada"}, outboxtest.Drive{Metres: 2400}, outboxtest.Charge{Fare: outboxtest.Unlucky}))
		time.Sleep(time.Minute)
		play(t, "../../docs/operate/entities.md", s.managements, func(string) {})
	})
}

func TestCommandsTakeTheNamesThatErrorsPrint(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		d := s.openDispatch()
		for _, id := range []string{"42", "eu/7 50%", `"ü"#1`, "..", "\x1b[2J\n"} {
			require.NoError(t, d.Run(t.Context(), id, outboxtest.Request{Rider: "\x1b[31m\u009bada"}, outboxtest.Charge{Fare: outboxtest.Unlucky}))
			ref := d.Trips.Ref(id)
			want := s.enterWords("entity", "show", "trip", id)
			require.Contains(t, want, `"Fare":13`)
			require.False(t, strings.ContainsAny(want, "\x1b\u009b"), want)

			shown := s.enterWords("actor", "show", "-member", "10.0.0.4:2551", ref.String())
			require.Contains(t, shown, "see "+entityCommand("trip", id))
			path := strings.Fields(shown)[1]
			for _, name := range []string{
				"trip/" + id, strconv.Quote("trip/" + id), "trip " + strconv.Quote(id), ref.String(), ref.Path(), path,
				"troupe://shop@10.0.0.4:2551" + path + "#17", strconv.Quote(ref.String()),
			} {
				require.Contains(t, s.enterWords("entity", "show", name), `"Fare":13`, name)
				require.Contains(t, s.enterWords("actor", "show", "-node", "http://10.0.0.4:8558", name), path, name)
				require.Contains(t, s.enterWords("persistence", "events", name), "trip.Charged.v1", name)
			}
		}
		time.Sleep(time.Minute)
		require.Contains(t, s.enterWords("outbox", "show", "troupe://shop/sharding/account/%1B%5B31m%C2%9Bada"), "bank.Book.v1")
		for _, id := range []string{"ada", "bert", "cleo", "dora", "emil"} { // on all nodes
			require.Contains(t, s.enterWords("actor", "show", "troupe://shop/sharding/cart/"+id), "*main.cart")
		}
		for line, want := range map[string]string{
			"actor show cart/zoe":        "see troupe entity show cart/zoe",
			"entity show trip":           "names no entity",
			"entity show /user/till":     "names no entity",
			"entity show trip/42 7":      "want a type without a slash",
			"entity show trip 42 -at -1": "from 1 on",
			"entity show trip 42 -at 99": "isn't stored yet",
			"entity show tea 42":         "[tea] not found on any member",
			"entity show trip 43":        "there is no such entity",
			"entity show cart ada":       "only the program can compute this state",
			"entity show trip 42 -json":  `"Fare": 13`,
		} {
			require.Contains(t, enter(s.managements, "troupe "+line), want, line)
		}
	})
}

func TestAnAnswerWithoutDetailsShowsOnlyThePlaceOfAnEntity(t *testing.T) {
	incomplete := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"type":"trip","id":"42","shard":57,"node":"10.0.0.4:2551","why":"the coordinator has said so"}`))
	})
	require.Regexp(t, `host +10.0.0.4:2551\nstate +unknown: the node's answer lacks the details`, enter(handlers{"10.0.0.1:8558": incomplete}, "troupe entity show trip 42"))
}
