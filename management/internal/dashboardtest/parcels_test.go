package dashboardtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/httpapi"
	"github.com/troupe-go/troupe/internal/testing/netfault"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/testkit"
)

// patience limits waits for a cluster or a database to recover.
const patience = 2 * time.Minute

type (
	move struct {
		actor.MessageOf[move]
		actor.Returns[parcel]
		Place string `json:"place"`
	}
	parcel struct {
		Place string `json:"place"`
	}
	parcels struct {
		persistence.StateEffects[parcel]
	}
)

func (b parcels) Decide(_ parcel, m move) persistence.Effect[parcel, parcel] {
	return persistence.Reply(b.Persist(parcel{m.Place}), m, parcel{m.Place})
}

// postOffice is a cluster on PostgreSQL that tracks parcels. Browsers load its page from one origin,
// and reach its nodes at another, through a TCP load balancer.
type postOffice struct {
	t        *testing.T
	database *pgtest.Server
	settings troupe.HTTPSettings
	site     string // origin of the page
	api      string // origin of the balancer
	balancer *netfault.Proxy
	// held receives a value when a request for /hold/… has begun to occupy the port.
	held chan struct{}

	mu      sync.Mutex
	backend string // address to which the balancer sends new connections
}

func newPostOffice(t *testing.T, settings troupe.HTTPSettings) *postOffice {
	chromiumPath(t) // skips the test before anything has started
	if pgtest.CanStart() != nil {
		servertest.Missing(t, "PostgreSQL", servertest.Debian("postgresql"))
	}
	database, err := pgtest.Start(pgtest.Options{})
	require.NoError(t, err)
	t.Cleanup(database.Stop)
	o := &postOffice{t: t, database: database, settings: settings, site: newSite(t), held: make(chan struct{})}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	o.api, o.balancer = "http://"+listener.Addr().String(), netfault.New(o.dialBackend)
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			o.balancer.Forward(conn)
		}
	})
	t.Cleanup(func() {
		_ = listener.Close()
		accepting.Wait()
		o.balancer.Close()
	})
	return o
}

// newSite serves the page on a new origin, and returns that origin.
func newSite(t *testing.T) string {
	site := httptest.NewServer(http.FileServer(http.Dir("testdata")))
	t.Cleanup(site.Close)
	return site.URL
}

func (o *postOffice) dialBackend() (net.Conn, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.backend == "" {
		return nil, errors.New("the balancer has no node")
	}
	return net.DialTimeout("tcp", o.backend, soon)
}

// route makes the balancer send new connections to n. Open connections stay with their nodes.
func (o *postOffice) route(n *postNode) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.backend = n.HTTPAddr()
}

// postNode is one node of a postOffice.
type postNode struct {
	*troupe.Node
	office  *postOffice
	parcels *troupe.Entities[move]
	reader  troupe.Reader[parcel, parcel]
}

// start adds a node, and waits until it is ready.
func (o *postOffice) start() *postNode {
	n := &postNode{office: o}
	settings := troupe.Settings{HTTP: o.settings}
	settings.System.Logger = testkit.Logger(o.t)
	settings.Cluster.Heartbeat.AcceptablePause = patience // a busy machine must not cause a failover
	_, err := troupe.Start(o.t.Context(), "post", troupe.Options{
		Drivers: []persistence.Driver{postgres.Driver{}}, Settings: &settings,
		Args: []string{"-data", o.database.URL("postgres"), "-discovery", "database", "-listen", "127.0.0.1:0", "-http", "127.0.0.1:0", "-management", "none"},
	}, n.setup)
	require.NoError(o.t, err)
	o.t.Cleanup(n.stop)
	testkit.Eventually(o.t, patience, n.Ready)
	return n
}

func (n *postNode) stop() { require.NoError(n.office.t, n.Stop(context.Background())) }

func (n *postNode) setup(node *troupe.Node) error {
	n.Node = node
	troupe.MustSucceed(n.Register(troupe.Named[move]("post.Move"), troupe.Named[parcel]("post.Parcel")))
	n.parcels = troupe.Must(troupe.DurableState(node, "parcel", parcels{}))
	n.reader = troupe.Must(troupe.NewReader[parcel, parcel](node, n.parcels))
	return serveForPages(node, n.office.site, httpapi.Config{}, n.routes)
}

func (n *postNode) routes(api *httpapi.API) {
	httpapi.Command[move](api, "POST /parcels/{id}", n.parcels)
	n.sessionRoutes(api)
	httpapi.Live(api, "GET /parcels/{id}/live", n.reader, httpapi.Until(func(s troupe.State[parcel]) bool { return s.Value.Place == "home" }))
	httpapi.Func(api, "GET /hold/{slot}", func(ctx context.Context, _ struct {
		Slot string `path:"slot"`
	}) (bool, error) {
		n.office.held <- struct{}{}
		<-ctx.Done()
		return true, nil
	})
}

// move stores a new place of the parcel "p1". It retries, because the cluster may be recovering.
func (n *postNode) move(place string) {
	testkit.Eventually(n.office.t, patience, func() error {
		_, err := actor.Call(n.office.t.Context(), n.parcels.Ref("p1"), move{Place: place})
		return err
	})
}

// open loads the page from a site in a new window.
func open(t *testing.T, site string) *browser {
	b := newBrowser(t)
	b.run(chromedp.Navigate(site + "/parcels.html"))
	return b
}

// watch opens a window that follows the parcel "p1" with a plain EventSource.
func (o *postOffice) watch() *browser {
	b := open(o.t, o.site)
	b.run(chromedp.Evaluate[chromedp.Void](fmt.Sprintf("watch(%q)", o.api+"/parcels/p1/live")))
	return b
}

// fetched holds the parts of a response that a page may read. Status is 0 if the browser hides it all.
type fetched struct {
	Status  int               `json:"status"`
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
}

// fetch lets the page send a request with the browser's cookies.
func (b *browser) fetch(method, url, body string, headers map[string]string) fetched {
	b.t.Helper()
	options := map[string]any{"method": method}
	if body != "" {
		options["body"] = body
	}
	if headers != nil {
		options["headers"] = headers
	}
	encoded, err := json.Marshal(options)
	require.NoError(b.t, err)
	return result(b, chromedp.Evaluate[fetched](fmt.Sprintf("call(%q, %s)", url, encoded), chromedp.EvalAwaitPromise))
}
