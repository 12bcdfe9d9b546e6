package management_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

const token = "0123456789abcdef"

// client talks to the management of a cluster of one.
type client struct {
	t    *testing.T
	cl   *cluster.Cluster
	addr string
}

func start(t *testing.T, cfg management.Config) client {
	t.Helper()
	log := testkit.Logger(t)
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	cl, err := cluster.Start(context.Background(), sys, cluster.Config{Listen: "127.0.0.1:0", Roles: []string{"work"}})
	require.NoError(t, err)
	cfg.Listen = "127.0.0.1:0"
	s, err := management.Start(cl, cfg)
	require.NoError(t, err)
	t.Cleanup(http.DefaultClient.CloseIdleConnections)
	return client{t, cl, s.Addr()}
}

// send sends a path unchanged, like clients that don't clean their paths.
func (c client) send(method, path string, change func(r *http.Request)) (status int, body string) {
	c.t.Helper()
	r, err := http.NewRequest(method, "http://"+c.addr, nil)
	require.NoError(c.t, err)
	r.URL = &url.URL{Scheme: "http", Host: c.addr, Opaque: path}
	r.Header.Set("Authorization", "Bearer "+token)
	if change != nil {
		change(r)
	}
	answer, err := http.DefaultTransport.RoundTrip(r)
	require.NoError(c.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(c.t, err)
	return answer.StatusCode, string(text)
}

func TestMembersAreListedAndFoundByEachFormOfTheirAddress(t *testing.T) {
	c := start(t, management.Config{Token: token})
	self := c.cl.Self().Addr
	for _, path := range []string{"/cluster/members", "/cluster/members/"} {
		status, body := c.send("GET", path, nil)
		require.Equal(t, 200, status, body)
		var got struct {
			SelfNode, Leader, Oldest string
			Members                  []struct{ Node, NodeUID, Status string }
			OldestPerRole            map[string]string
		}
		require.NoError(t, json.Unmarshal([]byte(body), &got))
		require.Equal(t, "troupe://shop@"+self, got.SelfNode)
		require.Equal(t, got.SelfNode, got.Leader)
		require.Equal(t, got.SelfNode, got.OldestPerRole["work"])
		require.Len(t, got.Members, 1)
		require.Equal(t, "Up", got.Members[0].Status)
	}
	// The name is tried with and without a scheme, encoded, and with a slash that a proxy has removed.
	for _, name := range []string{self, "akka://shop@" + self, "akka:/shop@" + self, url.PathEscape("akka://shop@" + self)} {
		status, body := c.send("GET", "/cluster/members/"+name, nil)
		require.Equal(t, 200, status, "%s: %s", name, body)
		require.Contains(t, body, self)
	}
	status, _ := c.send("GET", "/cluster/members/10.0.0.1:1", nil)
	require.Equal(t, 404, status)
	status, body := c.send("GET", "/bootstrap/seed-nodes", nil)
	require.Equal(t, 200, status)
	require.Contains(t, body, `"seedNodes":[{"node":"troupe://shop@`+self)
}

func TestHealthAndMetricsAreOpen(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		var err error
		n.handler, err = management.Handler(n.cl, management.Config{Ready: []management.Check{
			{Name: "ink", Run: func(context.Context) error { return errors.New("no ink") }},
			{Name: "slow", Run: func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }},
		}})
		require.NoError(t, err)
		component.Fenced(n.cl.System()).Add(1)
		for path, want := range map[string]struct {
			status int
			body   []string
		}{
			"/alive": {200, []string{"OK"}},
			"/ready": {500, []string{"not healthy: ink; slow\n"}},
			"/metrics": {200, []string{"# TYPE troupe_cluster_members gauge\ntroupe_cluster_members{status=\"Up\"} 2\n",
				"troupe_cluster_claimed_twice_total 0\n", "troupe_fenced_total 1\n"}},
			"/cluster/members": {421, []string{"to the setting management.hosts (TROUPE_MANAGEMENT_HOSTS)"}},
		} {
			answer := n.answer("GET", path, func(r *http.Request) { r.Header.Del("Authorization"); r.Host = "anything.example" })
			require.Equal(t, want.status, answer.Code, path)
			for _, text := range want.body {
				require.Contains(t, answer.Body.String(), text, path)
			}
			if want.status != 421 {
				require.Equal(t, 405, n.answer("POST", path, nil).Code, path)
			}
		}
		n.refuses(403, "needs a token", "/cluster/members")
		near := n.answer("GET", "/ready", func(r *http.Request) { r.RemoteAddr = "127.0.0.1:1" })
		require.Equal(t, "not healthy: ink: no ink; slow: context deadline exceeded\n", near.Body.String(), "clients on the same machine learn why")
	})
}

// Behind a proxy, clients use another address than the one on which the node listens.
func TestTheAdvertisedAddressIsReportedAndAcceptedAsHostHeader(t *testing.T) {
	c := start(t, management.Config{Token: token, Advertise: "shop.example:443"})
	for host, want := range map[string]int{"shop.example": 200, "shop.example:443": 200, "other.example": 421} {
		status, _ := c.send("GET", "/cluster/members", func(r *http.Request) { r.Host = host })
		require.Equal(t, want, status, host)
	}
	s, err := management.Start(c.cl, management.Config{Listen: "127.0.0.1:0", Advertise: "shop.example:443"})
	require.NoError(t, err)
	require.Equal(t, "shop.example:443", s.Advertised())
	require.NotEqual(t, s.Advertised(), s.Addr())
	s, err = management.Start(c.cl, management.Config{Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	require.Equal(t, s.Addr(), s.Advertised())
	_, err = management.Start(c.cl, management.Config{Advertise: "shop.example"})
	require.ErrorContains(t, err, "Advertise")
}

func TestLoadMetricsAppearOnceClusterMetricsHaveStarted(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		n := nodes[0]
		require.NotContains(t, n.answer("GET", "/metrics", nil).Body.String(), "troupe_load_")
		_, err := clustermetrics.Start(n.cl, clustermetrics.Config{Sample: func() (cpu, memory float64, err error) { return 0.5, 0.25, nil }})
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		text := n.answer("GET", "/metrics", nil).Body.String()
		for _, line := range []string{"troupe_load_cpu_ratio 0.5\n", "troupe_load_memory_ratio 0.25\n", "troupe_load_delay_seconds 0\n", "troupe_load_room_ratio 0.375\n"} {
			require.Contains(t, text, line)
		}
	})
}

// On every route, a refusal gives its reason.
func TestRefusalsOnEveryRoute(t *testing.T) {
	readers, writers := start(t, management.Config{Token: token}), start(t, management.Config{Token: token, Writes: true})
	routes := management.Routes()
	require.Greater(t, len(routes), 10)
	for _, route := range append(routes, management.Request{Method: "GET", Path: "/nowhere"}, management.Request{Method: "GET", Path: "/api/v1/nowhere"}) {
		for _, c := range []struct {
			who    string
			change func(r *http.Request)
			want   int
		}{
			{"without a token", func(r *http.Request) { r.Header.Del("Authorization") }, 401},
			{"with a wrong one", func(r *http.Request) { r.Header.Set("Authorization", "Bearer 0123456789abcdee") }, 401},
			{"for another host", func(r *http.Request) { r.Host = "evil.example" }, 421},
		} {
			status, body := writers.send(route.Method, route.Path, c.change)
			require.Equal(t, c.want, status, "%s %s %s: %s", route.Method, route.Path, c.who, body)
			if strings.HasPrefix(route.Path, "/api/") {
				require.Contains(t, body, `"detail":"`)
			}
		}
		if route.Method == "GET" {
			continue
		}
		status, _ := writers.send(route.Method, route.Path, func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") })
		require.Equal(t, 403, status, "%s %s from another site", route.Method, route.Path)
		status, body := readers.send(route.Method, route.Path, nil)
		require.Equal(t, 403, status)
		require.Contains(t, body, "without writes")
	}
	status, _ := writers.send("PATCH", "/cluster/members", func(r *http.Request) { r.Header.Del("Authorization"); r.SetBasicAuth("ops", token) })
	require.Equal(t, 405, status, "basic authentication is as good")
}

// Another site can make a browser send a read, but never sees the answer.
func TestOtherSitesReadNothing(t *testing.T) {
	inCluster(t, func(t *testing.T, nodes []*node) {
		routes := management.Routes()
		for _, path := range []string{"/alive", "/ready", "/startup", "/metrics", "/dashboard/"} {
			routes = append(routes, management.Request{Method: "GET", Path: path})
		}
		for _, route := range routes {
			if route.Method != "GET" {
				continue // covered by TestRefusalsOnEveryRoute
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second) // some routes stream without end
			answer := nodes[0].answer("GET", route.Path, func(r *http.Request) {
				*r = *r.WithContext(ctx)
				r.Header.Set("Origin", "https://evil.example")
			})
			cancel()
			require.NotEqual(t, 401, answer.Code, "%s: it has the token", route.Path)
			require.Empty(t, answer.Header().Get("Access-Control-Allow-Origin"), route.Path)
			require.Equal(t, "same-origin", answer.Header().Get("Cross-Origin-Resource-Policy"), route.Path)
		}
	})
}

// The manual leaves the routes under /api/v1 to openapi.yaml, which another test compares with the server.
func TestEveryRouteIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../docs/operate/management.md")
	require.NoError(t, err)
	for _, route := range management.Routes() {
		if !strings.HasPrefix(route.Path, "/api/v1/") {
			require.Contains(t, string(page), "`"+route.Method+" "+route.Path)
		}
	}
}

func TestAMemberLeaves(t *testing.T) {
	c := start(t, management.Config{Token: token, Writes: true})
	form := func(operation string) func(r *http.Request) {
		return func(r *http.Request) {
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
			r.Body = io.NopCloser(strings.NewReader("operation=" + operation))
		}
	}
	self := c.cl.Self().Addr
	status, body := c.send("PUT", "/cluster", form("Dance"))
	require.Equal(t, 400, status, body)
	status, body = c.send("PUT", "/cluster", form("forget-zone&zone=us"))
	require.Equal(t, 409, status, body)
	require.Contains(t, body, "knows no such zone")
	status, body = c.send("PUT", "/cluster/members/"+self, form("Dance"))
	require.Equal(t, 400, status, body)
	status, body = c.send("PUT", "/cluster/members/"+self, form("leave"))
	require.Equal(t, 200, status, body)
	require.JSONEq(t, `{"message":"Leaving troupe://shop@`+self+`"}`, body)
	<-c.cl.Done()
}

func TestClusterEventsAreStreamedToAtMostEventsMaxClients(t *testing.T) {
	c := start(t, management.Config{Token: token, Writes: true, EventsMax: 1})
	conn, err := net.Dial("tcp", c.addr)
	require.NoError(t, err)
	defer conn.Close()
	_, err = conn.Write([]byte("GET /cluster/domain-events?type=MemberEvent HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + token + "\r\n\r\n"))
	require.NoError(t, err)
	lines := bufio.NewScanner(conn)
	await := func(want string) {
		t.Helper()
		for lines.Scan() {
			if strings.Contains(lines.Text(), want) {
				return
			}
		}
		t.Fatalf("the stream has ended without %q: %v", want, lines.Err())
	}
	await(": listening")
	status, _ := c.send("GET", "/cluster/domain-events", nil)
	require.Equal(t, 503, status, "one client is the limit here")
	require.NoError(t, c.cl.RequestLeave(c.cl.Self().Addr))
	await("event: MemberLeft")
	await(`"type":"MemberLeft","member":{"node":"troupe://shop@`)
}

func TestContradictorySettingsAreRefused(t *testing.T) {
	for want, cfg := range map[string]management.Config{
		"at least 16":           {Token: "short"},
		"strings.TrimSpace":     {Token: token + "\n"},
		"without Token":         {Writes: true},
		"missing port":          {Listen: "localhost"},
		"Certificates needs":    {Token: token, Certificates: []string{"ops"}},
		"without ReportsIn":     {ReportOn: syscall.SIGHUP},
		"ends the process":      {Token: token, ReportsIn: "x", ReportOn: syscall.SIGQUIT},
		"nobody could read it":  {Journal: persistence.NewMemory()},
		"Values is set without": {Values: true},
		"Socket is set without": {Socket: "/x"},
		"a name and a function": {Ready: []management.Check{{Name: "x"}}},
	} {
		_, err := management.Handler(nil, cfg)
		require.ErrorContains(t, err, want)
	}
}

// A certificate with the right name is as good as the token.
func TestACertificateReplacesTheToken(t *testing.T) {
	ca := testca.New("127.0.0.1", "ops.shop.internal")
	shown := ca.Issue().Leaf
	inCluster(t, func(t *testing.T, nodes []*node) {
		for name, want := range map[string]int{"ops.shop.internal": 200, "web.shop.internal": 401} {
			var err error
			nodes[0].handler, err = management.Handler(nodes[0].cl, management.Config{
				Token: token, Certificates: []string{name}, TLS: &tls.Config{ClientCAs: ca.Pool(), ClientAuth: tls.VerifyClientCertIfGiven},
			})
			require.NoError(t, err)
			for verified, want := range map[bool]int{true: want, false: 401} {
				got := nodes[0].answer("GET", "/cluster/members", func(r *http.Request) {
					r.Header.Del("Authorization")
					r.TLS = &tls.ConnectionState{PeerCertificates: []*x509.Certificate{shown}}
					if verified {
						r.TLS.VerifiedChains = [][]*x509.Certificate{{shown}}
					}
				})
				require.Equal(t, want, got.Code, name)
			}
		}
	})
}
