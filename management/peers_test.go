package management_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/adminapi"
	"github.com/troupe-go/troupe/management"
)

type nodesBody struct {
	Nodes []struct {
		Node, Error string
		Figures     *struct {
			Time                                                  time.Time
			Version                                               string
			Warnings                                              []string
			MailboxMessages                                       int
			Findings                                              []adminapi.Finding
			Types                                                 []adminapi.TypeFigures
			Shards, Entities, Waiting, QueuedBytes, Goroutines    int
			Sent, Received, SentBytes, ReceivedBytes, DeadLetters uint64
			HeapBytes                                             uint64
			MailboxBytes                                          int64
		}
	}
	Total, Next int
}

// One node answers for the others.
func TestOneNodeAnswersForTheOthers(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		a, b := nodes[0], nodes[1]
		b.spawn("only-here", parent{state: "hello", children: []string{"x", "y"}})
		b.sys.RefAt("", "/user/gone").Tell("hello")
		synctest.Wait()

		actors := get[actorsBody](a, "/api/v1/actors?node=b:1&under=/user/only-here")
		require.Equal(t, []string{"/user/only-here", "/user/only-here/x", "/user/only-here/y"}, actors.paths())
		require.Equal(t, 2, actors.Actors[0].Children)
		require.Equal(t, "hello", get[map[string]any](a, "/api/v1/actors/user/only-here?node=troupe://shop@b:1")["state"])
		letters := get[map[string]any](a, "/api/v1/dead-letters?node=b:1")["letters"].([]any)
		require.Contains(t, letters[0].(map[string]any)["to"], "/user/gone")
		require.Equal(t, "a:1", get[map[string][]map[string]any](a, "/api/v1/associations/?node=b:1")["associations"][0]["node"])
		require.Equal(t, "b:1", get[map[string]map[string]string](a, "/api/v1/config?node=b:1")["settings"]["cluster.listen"])

		a.refuses(404, "/user/nobody", "/api/v1/actors/user/nobody?node=b:1")
		a.refuses(400, "limit", "/api/v1/actors?limit=0&node=b:1")
		a.refuses(404, "there is no member c:1", "/api/v1/actors?node=c:1")
	})
}

func TestAnyNodeListsTheFiguresOfAllNodesInPages(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		all := get[nodesBody](nodes[1], "/api/v1/nodes")
		require.Equal(t, 2, all.Total)
		for i, addr := range []string{"a:1", "b:1"} {
			require.Equal(t, addr, all.Nodes[i].Node)
			require.Empty(t, all.Nodes[i].Error)
			require.Positive(t, all.Nodes[i].Figures.Goroutines)
			require.Equal(t, time.Now().UTC(), all.Nodes[i].Figures.Time)
		}
		second := get[nodesBody](nodes[0], "/api/v1/nodes?offset=1&limit=1")
		require.Equal(t, "b:1", second.Nodes[0].Node)
		require.Zero(t, second.Next)
		require.Equal(t, 1, get[nodesBody](nodes[0], "/api/v1/nodes?limit=1").Next)
		nodes[0].refuses(400, "limit", "/api/v1/nodes?limit=101")
	})
}

// A node without a token answers neither clients nor other nodes.
func TestANodeWithoutTokenAnswersNobody(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		nodes[0].withThird(management.Config{}, func() {
			began := time.Now()
			all := get[nodesBody](nodes[0], "/api/v1/nodes").Nodes
			require.Len(t, all, 3)
			require.Nil(t, all[2].Figures)
			require.Contains(t, all[2].Error, "c:1 has no management with a token (management.token): start one there, too")
			require.LessOrEqual(t, time.Since(began), 3*time.Second)
			nodes[0].refuses(502, "c:1 has no management", "/api/v1/actors?node=c:1")
		})
	})
}

func TestAnUnreachableNodeDelaysNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		nodes[0].net.Cut("a:1", "b:1")
		for len(nodes[0].cl.Unreachable()) == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		began := time.Now()
		require.Equal(t, "b:1 can't be reached", get[nodesBody](nodes[0], "/api/v1/nodes").Nodes[1].Error)
		nodes[0].refuses(502, "b:1 can't be reached", "/api/v1/actors?node=b:1")
		require.Equal(t, began, time.Now())
		nodes[0].net.Heal("a:1", "b:1")
	})
}

func TestPastClusterEventsAreListedNewestFirst(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		type body struct {
			Events []struct {
				Time       time.Time
				Type, Text string
				Role       string
				Member     map[string]any
			}
		}
		events := get[body](nodes[0], "/api/v1/events?limit=1000").Events
		require.Equal(t, "Snapshot", events[len(events)-1].Type)
		nodes[0].withThird(management.Config{}, func() {
			time.Sleep(time.Second)
			up := get[body](nodes[0], "/api/v1/events?limit=1").Events[0]
			require.Equal(t, "MemberUp", up.Type)
			require.Equal(t, "troupe://shop@c:1", up.Member["node"])
			require.WithinDuration(t, time.Now(), up.Time, 5*time.Second)
			require.Equal(t, up.Text, get[body](nodes[0], "/api/v1/events?limit=1&node=b:1").Events[0].Text)
		})
		nodes[0].refuses(400, "limit", "/api/v1/events?limit=0")
	})
}

// The events of the node that has decided to down members include the reason.
func TestDowningDecisionsAreEvents(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		nodes[0].withThird(management.Config{Token: token}, func() {
			for _, other := range []string{"a:1", "b:1"} {
				nodes[0].net.Cut("c:1", other)
			}
			time.Sleep(2 * time.Minute)
			w := nodes[0].answer("GET", "/api/v1/events", nil)
			require.Contains(t, w.Body.String(), `"type":"DowningDecision","text":"down the others [c:1]: `)
		})
	})
}
