package management_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// hosts routes requests to handlers within the process, by host and port.
type hosts struct{ sync.Map }

func (h *hosts) RoundTrip(r *http.Request) (*http.Response, error) {
	handler, ok := h.Load(r.URL.Host)
	if !ok {
		return nil, errors.New("connection refused")
	}
	answer := httptest.NewRecorder()
	handler.(http.Handler).ServeHTTP(answer, r)
	return answer.Result(), nil
}

// status sends a request without credentials.
func (h *hosts) status(t *testing.T, method, url string) int {
	t.Helper()
	r, err := http.NewRequest(method, url, nil)
	require.NoError(t, err)
	answer, err := h.RoundTrip(r)
	require.NoError(t, err)
	return answer.StatusCode
}

// Two nodes find each other through their management servers, although those require a token.
func TestNodesBootstrapThroughManagementServersThatRequireAToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, web, ctx := memnet.New(), &hosts{}, context.Background()
		find := bootstrap.Config{Discovery: bootstrap.Static{"a:8558", "b:8558"}, Transport: web}
		var all []*cluster.Cluster
		for _, host := range []string{"a", "b"} {
			log := testkit.Logger(t)
			sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
			require.NoError(t, err)
			defer func() { require.NoError(t, sys.Stop(ctx)) }()
			cl, err := cluster.Open(sys, cluster.Config{Listen: host + ":2551", Bootstrap: find, Remote: remote.Config{Transport: net.Node(host + ":2551")}})
			require.NoError(t, err)
			handler, err := management.Handler(cl, management.Config{Token: token})
			require.NoError(t, err)
			web.Store(host+":8558", handler)
			all = append(all, cl)

			_, err = management.Start(cl, management.Config{TLS: &tls.Config{}})
			require.ErrorContains(t, err, "bootstrap asks other nodes over http, but their management servers would use a different protocol: set both cluster.bootstrap.tls and management.tls")
		}
		for _, cl := range all {
			require.NoError(t, cl.System().Wait(ctx, cl.Up()))
		}
		synctest.Wait()
		require.Len(t, all[0].Members(), 2)
		require.Equal(t, 200, web.status(t, "GET", "http://a:8558/bootstrap/seed-nodes"))
		require.Equal(t, 405, web.status(t, "POST", "http://a:8558/bootstrap/seed-nodes"))
		require.Equal(t, 421, web.status(t, "GET", "http://a:8558/cluster/members"), "everything else is guarded as before")
	})
}
