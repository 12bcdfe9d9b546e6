package management_test

import (
	"encoding/json"
	"fmt"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/management"
)

type answerBody struct {
	Type   string
	Answer json.RawMessage
}

func TestClientsCanAskActorsAndEntitiesAndPublishToTopics(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		a, b := nodes[0], nodes[1]
		for _, n := range nodes {
			n.offer()
		}
		time.Sleep(5 * time.Second)
		const asks = "/api/v1/asks/user/till?type="
		require.Equal(t, answerBody{"int", json.RawMessage("1")}, put[answerBody](a, asks+"test.Add"))
		require.Equal(t, answerBody{"int", json.RawMessage("1")}, put[answerBody](a, asks+"test.Add&message={}&node=b:1"))
		for i := range 5 { // whichever node hosts the entity
			require.Equal(t, json.RawMessage(string(rune('1'+i))), put[answerBody](nodes[i%2], "/api/v1/entities/cart/ada?type=test.Add").Answer)
		}
		sold := func(message string) string { return asks + "test.Sold&message=" + url.QueryEscape(message) }
		a.refusesPut(504, "it may still act on the message", sold(`{"Pens": 3}`)) // the actor doesn't answer this message
		a.refusesPut(400, `unknown field \"Pen\"`, sold(`{"Pen": 3}`))
		a.refusesPut(400, "test.Sold from JSON", sold(`{"Pens": 3`))
		a.refusesPut(400, "nobody", asks+"nobody")
		a.refusesPut(400, "it needs a permission", asks+"troupe.actor.Kill.v1")
		a.refusesPut(404, "stopped", "/api/v1/asks/user/nobody?type=test.Add")
		a.refusesPut(404, "[tea] not found", "/api/v1/entities/tea/ada?type=test.Add")

		put[map[string]string](a, "/api/v1/topics/prices?type=test.Add")
		synctest.Wait()
		for _, n := range []*node{a, b} {
			require.Equal(t, json.RawMessage("3"), put[answerBody](n, asks+"test.Add").Answer, "%s has heard it", n.cl.Self().Addr)
		}
		a.refusesPut(404, "nobody subscribes to a topic [prices] for management_test.sold", "/api/v1/topics/prices?type=test.Sold")
	})
}

func TestActorsAreStopped(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		n, gate := nodes[0], make(chan struct{})
		n.spawn("shop", parent{children: []string{"a"}})
		busy := n.spawn("busy", parent{})
		busy.Tell(gate)
		synctest.Wait()
		stop := func(path string) string { return put[map[string]string](n, path+"?operation=Stop")["message"] }
		require.Equal(t, "Stopped /user/shop", stop("/api/v1/actors/user/shop"))
		require.Equal(t, "Stopping /user/busy after the message that it is handling", stop("/api/v1/actors/user/busy"))
		close(gate)
		synctest.Wait()
		for _, path := range []string{"shop", "shop/a", "busy"} {
			n.refusesPut(404, "no actor /user/"+path, "/api/v1/actors/user/"+path+"?operation=Stop")
		}
		n.refusesPut(403, "below /user", "/api/v1/actors/system/cluster?operation=Stop")
		n.refusesPut(403, "below /user", "/api/v1/actors/user?operation=Stop")
		n.refusesPut(400, "choose Stop", "/api/v1/actors/user/shop?operation=Start")
	})
}

func TestAShardIsMoved(t *testing.T) {
	type body struct {
		Nodes []struct {
			Node   string
			Shards []int
		}
	}
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		for i := range 50 {
			put[answerBody](nodes[0], fmt.Sprintf("/api/v1/entities/cart/%d?type=test.Add", i))
		}
		state := func() (b body) {
			w := nodes[0].answer("GET", "/api/v1/shards/cart", nil)
			require.NoError(t, json.Unmarshal(w.Body.Bytes(), &b))
			return b
		}
		shard := state().Nodes[0].Shards[0]
		move := "/api/v1/shards/cart?operation=Move&to=b:1&shard="
		require.Contains(t, put[map[string]string](nodes[1], move+string(rune('0'+shard)))["message"], "of cart to troupe://shop@b:1")
		time.Sleep(5 * time.Second)
		require.Contains(t, state().Nodes[1].Shards, shard)
		nodes[0].refusesPut(409, "want 0 to 7", move+"99")
		nodes[0].refusesPut(400, "the number of a shard", move)
		nodes[0].refusesPut(404, "no member c:1", "/api/v1/shards/cart?operation=Move&shard=1&to=c:1")
	})
}

func TestValuesOfDistributedDataAreShownOnlyIfEnabled(t *testing.T) {
	for shown, status := range map[bool]int{true: 200, false: 404} {
		inClusterWith(t, management.Config{Token: token, Values: shown}, func(t *testing.T, nodes []*node) {
			data, err := ddata.Start(nodes[0].cl, ddata.Config{Name: "stock"})
			require.NoError(t, err)
			pens, err := ddata.Use[ddata.PNCounter](data, "pens/red")
			require.NoError(t, err)
			_, err = pens.Update(t.Context(), ddata.Local, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(7) })
			require.NoError(t, err)
			w := nodes[0].answer("GET", "/api/v1/ddata/stock/pens%2Fred", nil)
			require.Equal(t, status, w.Code, w.Body)
			if shown {
				require.Contains(t, w.Body.String(), `"key":"pens/red","type":"PNCounter"`)
				require.Contains(t, w.Body.String(), `"value":7}`)
				nodes[0].refuses(404, "no key [pens]", "/api/v1/ddata/stock/pens")
			}
		})
	}
}

// The log records what a client has changed, but not the content of messages.
func TestChangesAreLogged(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		nodes[0].refusesPut(404, "stopped", "/api/v1/asks/user/nobody?type=test.Sold&message="+url.QueryEscape(`{"Pens":1234567}`))
		text := nodes[0].answer("GET", "/api/v1/log?text=requests%20a%20change", nil).Body.String()
		require.Contains(t, text, `"form":"type=test.Sold"`)
		require.NotContains(t, text, "1234567")
	})
}
