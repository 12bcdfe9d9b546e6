package main

import (
	"bufio"
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

var config = troupetest.Config{Driver: sqlite.Driver{}, Roles: []string{"images"}}

func expect(t *testing.T, node *troupetest.Node, user, method, path, body, want string) {
	t.Helper()
	caller := node.WithHeader("Authorization", "Bearer "+user)
	if method == http.MethodPost {
		caller = caller.WithHeader("Idempotency-Key", rand.Text())
	}
	if got := caller.Request(method, path, body); !strings.Contains(got.String(), want) {
		t.Fatalf("%s %s: got %v, want %s", method, path, got, want)
	}
}

func TestASaleSettlesAtTheHighestFundedBidAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := troupetest.Start(t, setup, config)
		expect(t, node, "ada", "POST", "/wallets/ada/deposits", `{"cents":100}`, "100")
		expect(t, node, "bob", "POST", "/wallets/bob/deposits", `{"cents":100}`, "100")
		expect(t, node, "sam", "PUT", "/auctions/lamp", `{"title":"lamp","image":"l.jpg","minimum":10,"seconds":60,"graceSeconds":10}`, "200")
		expect(t, node, "ada", "POST", "/auctions/lamp/bids", `{"cents":5}`, "409")
		expect(t, node, "ada", "POST", "/auctions/lamp/bids", `{"cents":30}`, "200")
		expect(t, node, "eve", "POST", "/auctions/lamp/bids", `{"cents":900}`, "200")
		time.Sleep(58 * time.Second)
		expect(t, node, "ada", "GET", "/wallets/ada", "", `"free":70`)
		expect(t, node, "bob", "POST", "/auctions/lamp/bids", `{"cents":40}`, "200")
		time.Sleep(time.Second)
		node.Restart()
		time.Sleep(3 * time.Second)
		expect(t, node, "", "GET", "/auctions", "", `"cents":40`)
		time.Sleep(20 * time.Second)
		expect(t, node, "", "GET", "/auctions/lamp", "", `"status":"settled"`)
		expect(t, node, "", "GET", "/auctions/lamp", "", `.png`)
		expect(t, node, "", "GET", "/auctions", "", `[]`)
		expect(t, node, "ada", "GET", "/wallets/ada", "", `{"free":100,"holds":{}}`)
		expect(t, node, "bob", "GET", "/wallets/bob", "", `{"free":60,"holds":{}}`)
		expect(t, node, "sam", "GET", "/wallets/sam", "", `"free":40`)
		expect(t, node, "", "GET", "/leaderboard", "", `{"bob":40}`)
		expect(t, node, "", "GET", "/auctions/sofa", "", "404")
		expect(t, node, "eve", "GET", "/wallets/ada", "", "403")
		expect(t, node, "", "POST", "/auctions/lamp/bids", `{"cents":50}`, "401")
		expect(t, node, "eve", "POST", "/auctions/lamp/bids", `{"bidder":"ada","cents":50}`, "422")
	})
}

func TestTheLiveViewShowsABid(t *testing.T) {
	node := troupetest.Start(t, setup, config)
	server := httptest.NewServer(node.Handler())
	defer server.Close()
	expect(t, node, "ada", "POST", "/wallets/ada/deposits", `{"cents":100}`, "100")
	expect(t, node, "sam", "PUT", "/auctions/lamp", `{"minimum":10,"seconds":600}`, "200")
	response, err := (&http.Client{Timeout: 20 * time.Second}).Get(server.URL + "/auctions/lamp/live")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	expect(t, node, "ada", "POST", "/auctions/lamp/bids", `{"cents":30}`, "200")
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), `"best":{"number":1,"bidder":"ada"`) {
			return
		}
	}
	t.Error("the stream has ended without the bid")
}
