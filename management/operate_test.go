package management_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/singleton"
)

var withWrites = management.Config{Token: token, Writes: true}

// put returns the answer to a change as a value of type T.
func put[T any](n *node, path string) (v T) {
	n.t.Helper()
	w := n.answer("PUT", path, nil)
	require.Equal(n.t, 200, w.Code, "%s: %s", path, w.Body)
	require.NoError(n.t, json.Unmarshal(w.Body.Bytes(), &v))
	return v
}

func (n *node) refusesPut(status int, text, path string) {
	n.t.Helper()
	w := n.answer("PUT", path, nil)
	require.Equal(n.t, status, w.Code, "%s: %s", path, w.Body)
	require.Contains(n.t, w.Body.String(), text)
}

func TestSingletonsAreListedWithTheirRoleNodeAndEpoch(t *testing.T) {
	type body struct {
		Singletons []struct{ Name, Role, Node, Epoch string }
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		for _, n := range nodes {
			for name, role := range map[string]string{"clerk": "", "absent": "nobody"} {
				_, err := singleton.Start(n.cl, singleton.Config[add]{Name: name, Role: role, New: func() actor.Receiver[add] { return &counter{} }})
				require.NoError(t, err)
			}
		}
		time.Sleep(time.Second)
		all := get[body](nodes[1], "/api/v1/singletons").Singletons
		require.Len(t, all, 3)
		require.Equal(t, "absent", all[0].Name)
		require.Equal(t, "nobody", all[0].Role)
		require.Empty(t, all[0].Node, "no node has the role")
		require.Equal(t, "clerk", all[1].Name)
		require.Equal(t, "a:1", all[1].Node)
		require.Regexp(t, `^\d+\.1\.1$`, all[1].Epoch)
		require.Equal(t, "sharding-cart", all[2].Name)
		require.Equal(t, all, get[body](nodes[1], "/api/v1/singletons?node=a:1").Singletons)
	})
}

func TestLogLevelsCanBeSetAndReadPerNodeAndActorPath(t *testing.T) {
	type body struct {
		Level  string
		Paths  map[string]string
		Writes bool
	}
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		a, b := nodes[0], nodes[1]
		level := func(n *node, method, path string) string {
			w := n.answer(method, path, nil)
			require.Equal(t, 200, w.Code, w.Body)
			return w.Body.String()
		}
		for _, step := range []struct{ method, path, want string }{
			{"PUT", "/loglevel/logback?logger=ROOT&level=warn", "WARN"},
			{"GET", "/loglevel/akka", "WARN"},
			{"PUT", "/loglevel/troupe?logger=/user/shop&level=DEBUG", "DEBUG"},
			{"GET", "/loglevel/troupe?logger=/user/shop/till", "DEBUG"},
			{"GET", "/loglevel/troupe?logger=/user/shops", "WARN"},
			{"PUT", "/loglevel/troupe?level=OFF&node=b:1", "OFF"},
		} {
			require.Equal(t, step.want, level(a, step.method, step.path), step.path)
		}
		require.Equal(t, body{"WARN", map[string]string{"/user/shop": "DEBUG"}, true}, get[body](a, "/api/v1/log-levels"))
		require.Equal(t, body{"OFF", map[string]string{}, true}, get[body](b, "/api/v1/log-levels"))
		require.Equal(t, zerolog.Disabled, b.sys.Log().GetLevel())
		require.Equal(t, "DEBUG", level(a, "PUT", "/loglevel/troupe?level=debug"))
		require.NotEqual(t, "DEBUG", level(a, "PUT", "/loglevel/troupe?level=default"))
		a.refusesPut(400, "choose TRACE, DEBUG", "/loglevel/troupe?level=loud")
		a.refusesPut(400, "the path of an actor", "/loglevel/logback?logger=com.shop.Cart&level=INFO")
	})
}

// Through another member, a client can't change more on a node than that node's own management allows.
func TestANodeWithoutWritesChangesNothingForOthers(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		nodes[0].withThird(management.Config{Token: token}, func() {
			nodes[0].refusesPut(403, "c:1 was started without writes", "/loglevel/troupe?level=OFF&node=c:1")
			require.NotEqual(t, "OFF", get[map[string]any](nodes[0], "/api/v1/log-levels?node=c:1")["level"])
		})
	})
}

func TestKeysOfDistributedDataAreListedInPagesWithoutDeletedOnes(t *testing.T) {
	type key struct {
		Key, Type string
		Bytes     int
	}
	type body struct {
		Name     string
		Ready    bool
		Replicas int
		Keys     []key
		Next     string
	}
	inCluster(t, func(t *testing.T, nodes []*node) {
		var data *ddata.Data
		for _, n := range nodes {
			var err error
			data, err = ddata.Start(n.cl, ddata.Config{Name: "stock"})
			require.NoError(t, err)
		}
		for i := range 5 {
			k, err := ddata.Use[ddata.PNCounter](data, fmt.Sprint("pen/", i))
			require.NoError(t, err)
			_, err = k.Update(t.Context(), ddata.All, func(c ddata.PNCounter) ddata.PNCounter { return c.Add(1) })
			require.NoError(t, err)
			if i == 3 {
				require.NoError(t, k.Delete(t.Context(), ddata.All))
			}
		}
		ink, err := ddata.Use[ddata.ORSet[string]](data, "ink")
		require.NoError(t, err)
		_, err = ink.Update(t.Context(), ddata.All, func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add("blue", "red") })
		require.NoError(t, err)
		time.Sleep(5 * time.Second)

		n := nodes[0]
		require.Equal(t, []map[string]any{{"name": "stock", "ready": true, "replicas": 2.0}}, get[map[string][]map[string]any](n, "/api/v1/ddata")["data"])
		all := get[body](n, "/api/v1/ddata/stock")
		require.Len(t, all.Keys, 5)
		require.Equal(t, "ORSet of string", all.Keys[0].Type)
		require.Greater(t, all.Keys[0].Bytes, len("blue")+len("red"))
		var names []string
		for after := ""; ; {
			page := get[body](n, "/api/v1/ddata/stock?node=b:1&prefix=pen/&limit=2&after="+after)
			for _, k := range page.Keys {
				require.Equal(t, "PNCounter", k.Type)
				names = append(names, k.Key)
			}
			after = page.Next
			if after == "" {
				break
			}
		}
		require.Equal(t, []string{"pen/0", "pen/1", "pen/2", "pen/4"}, names)
		n.refuses(404, "[tea] on this node", "/api/v1/ddata/tea")
		n.refuses(400, "limit", "/api/v1/ddata/stock?limit=0")
	})
}

type sold struct{ Pens int }

// sell stores an event.
func sell(t *testing.T, n *node, journal *persistence.Memory, seq uint64) {
	store(t, n, journal, "pen", seq, sold{})
}

func store(t *testing.T, n *node, journal *persistence.Memory, id string, seq uint64, event any) {
	t.Helper()
	name, payload, err := n.sys.Registry().Encode(n.sys.Scope(), nil, event)
	require.NoError(t, err)
	require.NoError(t, journal.Append(context.Background(), id, actor.Epoch{}, []persistence.Event{{Seq: seq, Name: name, Payload: payload, Tags: []string{"shop"}, Time: time.Now()}}))
}

type projectionsBody struct {
	Projections []projectionBody
	Unasked     []struct{ Node, Error string }
}

type projectionBody struct {
	Name, Node, Path, Offset, Trouble string
	Paused                            bool
	BehindSeconds                     float64
	Handled, Skipped, FailingSeq      uint64
	FailingID                         string
}

func (n *node) project(journal persistence.ReadJournal, name string, handle func() error) {
	n.t.Helper()
	_, err := actor.SpawnTyped(n.sys, path.Base(name), func() actor.Receiver[projection.Command] {
		return projection.New(projection.Config{
			Name: name, Journal: journal,
			Target: projection.AtLeastOnce(&projection.Memory{}, func(context.Context, []projection.Event) error { return handle() }),
		})
	})
	require.NoError(n.t, err)
}

func TestClientsCanListPauseRewindAndResumeProjectionsAndSkipEvents(t *testing.T) {
	inClusterWith(t, withWrites, func(t *testing.T, nodes []*node) {
		a, b, journal := nodes[0], nodes[1], persistence.NewMemory()
		sell(t, b, journal, 1)
		b.project(journal, "sales/day", func() error { return nil })
		a.project(journal, "year", func() error { return errors.New("no ink") })
		time.Sleep(5 * time.Second)

		all := get[projectionsBody](a, "/api/v1/projections")
		require.Empty(t, all.Unasked)
		require.Len(t, all.Projections, 2)
		require.Equal(t, projectionBody{Name: "sales/day", Node: "b:1", Path: "/user/day", Offset: "1.0", Handled: 1}, all.Projections[0])
		require.Contains(t, all.Projections[1].Trouble, "no ink")
		require.EqualValues(t, 5, all.Projections[1].BehindSeconds, "stuck at its first event")
		require.Equal(t, all.Projections[:1], get[projectionsBody](a, "/api/v1/projections?node=b:1").Projections)

		const day = "/api/v1/projections/sales%2Fday?operation="
		require.True(t, put[projectionBody](a, day+"Pause").Paused)
		sell(t, b, journal, 2)
		time.Sleep(5 * time.Second)
		paused := get[projectionsBody](a, "/api/v1/projections").Projections[0]
		require.EqualValues(t, 1, paused.Handled)
		require.EqualValues(t, 5, paused.BehindSeconds)
		require.Equal(t, "0.0", put[projectionBody](b, day+"rewind&after=0.0").Offset)
		require.False(t, put[projectionBody](a, day+"resume&node=b:1").Paused)
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 3, get[projectionsBody](a, "/api/v1/projections").Projections[0].Handled)

		const year = "/api/v1/projections/year?operation=Skip"
		failing := get[projectionsBody](b, "/api/v1/projections").Projections[1]
		require.EqualValues(t, 1, failing.FailingSeq)
		b.refusesPut(400, "name the failing event", year)
		b.refusesPut(409, "nothing is skipped", year+"&seq=2&id="+failing.FailingID)
		require.EqualValues(t, 1, put[projectionBody](b, year+"&seq=1&id="+failing.FailingID).Skipped)

		a.refusesPut(400, "choose Pause, Resume or Rewind", day+"Dance")
		a.refusesPut(400, "such as 12.3", day+"rewind&after=x")
		a.refusesPut(404, "no projection [tea] runs", "/api/v1/projections/tea?operation=Pause")
		a.refusesPut(404, "runs on a:1", day+"pause&node=a:1")
		a.project(journal, "sales/day", func() error { return nil })
		synctest.Wait()
		a.refusesPut(409, "several nodes, such as a:1 and b:1", day+"Pause")
	})
}
