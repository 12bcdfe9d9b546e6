package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

func TestCrashesLoseNoMoney(t *testing.T) {
	simtest.Run(t, 2, func(w *simtest.World) {
		service := troupetest.Simulate(w, setup, config)
		nodes := service.Fleet(3)
		w.Until("the cluster has formed", time.Minute, w.AllUp(nodes...))
		as := func(user string) troupetest.SimulatedCaller {
			return service.WithHeader("Authorization", "Bearer "+user)
		}
		must := func(user, method, path, body string, into any) {
			got := as(user).Request(nodes[0], method, path, body)
			if got.Status != http.StatusOK || json.Unmarshal([]byte(got.Body), &into) != nil {
				w.Failf("%s %s: %v", method, path, got)
			}
		}
		const bidders, lots = 4, 3
		for i := range bidders {
			must(fmt.Sprint("b", i), "POST", fmt.Sprintf("/wallets/b%d/deposits", i), `{"cents":500}`, nil)
		}
		for i := range lots {
			must("sam", "PUT", fmt.Sprint("/auctions/lot", i), `{"image":"x","minimum":1,"seconds":40,"graceSeconds":5}`, nil)
		}
		done := w.Load(simtest.Load{Rate: 2, For: 50 * time.Second}, func(c *simtest.Client) {
			bidder := as(fmt.Sprint("b", c.Rand().IntN(bidders))).WithHeader("Idempotency-Key", fmt.Sprint(c.Number()))
			bid := fmt.Sprintf(`{"cents":%d}`, 1+c.Number()*3)
			_, _ = bidder.Call(c, "POST", fmt.Sprintf("/auctions/lot%d/bids", c.Rand().IntN(lots)), bid)
		})
		for range 2 {
			w.Run(time.Duration(5+w.Rand("crash").IntN(15)) * time.Second)
			victim := nodes[w.Rand("crash").IntN(len(nodes))]
			w.Crash(victim)
			w.Run(15 * time.Second)
			w.Restart(victim)
			w.Until("the node has rejoined", time.Minute, w.AllUp(nodes...))
		}
		w.Until("the clients have finished", time.Minute, done)
		w.Run(time.Minute)

		spent, sales := map[string]int{}, 0
		for i := range lots {
			var a Auction
			must("sam", "GET", fmt.Sprint("/auctions/lot", i), "", &a)
			if a.Status != "settled" || a.Thumb == "" {
				w.Failf("lot%d is %+v", i, a)
			}
			spent[a.Best.Bidder] += a.Best.Cents
			sales += a.Best.Cents
		}
		var board Board
		must("sam", "GET", "/leaderboard", "", &board)
		for i := range bidders {
			var wallet Wallet
			name := fmt.Sprint("b", i)
			must(name, "GET", "/wallets/"+name, "", &wallet)
			if wallet.Free != 500-spent[name] || len(wallet.Holds) > 0 || board[name] != spent[name] {
				w.Failf("%s has spent %d, but has %+v, and a score of %d", name, spent[name], wallet, board[name])
			}
		}
		var seller Wallet
		var open []Listing
		must("sam", "GET", "/wallets/sam", "", &seller)
		must("sam", "GET", "/auctions", "", &open)
		if seller.Free != sales || len(open) > 0 {
			w.Failf("sam has %d of %d, and %v are listed", seller.Free, sales, open)
		}
	})
}
