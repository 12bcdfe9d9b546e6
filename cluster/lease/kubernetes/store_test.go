package kubernetes_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/kubernetes"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/testkit"
)

// open returns a store whose requests go to a without a network.
func open(t *testing.T, a *api, prefix string) *kubernetes.Store {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, mount(dir, "first", nil))
	s, err := kubernetes.New(kubernetes.Config{Account: dir, Prefix: prefix}.Over(a))
	require.NoError(t, err)
	return s
}

func TestStore(t *testing.T) {
	leasetest.RunVirtual(t, func(t *testing.T) lease.Store { return open(t, newAPI(), "") })
	a := newAPI()
	leasetest.Shared(t, open(t, a, ""), open(t, a, ""))
}

// The files of a service account change while a store is in use.
func TestTheStorePicksUpARotatedServiceAccountToken(t *testing.T) {
	a, ctx, dir := newAPI(), t.Context(), t.TempDir()
	server := httptest.NewTLSServer(a)
	defer server.Close()
	_, err := kubernetes.New(kubernetes.Config{API: server.URL, Account: dir})
	require.ErrorContains(t, err, "a pod whose service account is mounted")
	require.NoError(t, mount(dir, "first", server))
	s, err := kubernetes.New(kubernetes.Config{API: server.URL, Account: dir})
	require.NoError(t, err)
	defer s.Close()
	first := lease.Record{Version: 1, Owner: "ann", Token: 1, TTL: time.Second}
	require.NoError(t, s.Swap(ctx, "x", lease.Record{}, first))

	a.mu.Lock()
	a.token = "second"
	a.mu.Unlock()
	_, err = s.Get(ctx, "x")
	require.EqualError(t, err, "kubernetes lease x: "+server.URL+": the API answers 401 Unauthorized")
	require.NoError(t, mount(dir, "second", server))
	got, err := s.Get(ctx, "x")
	require.NoError(t, err)
	require.Equal(t, first, got)
}

func TestTheStoreKeepsAddedLabelsAndRefusesDeletedOrForeignObjects(t *testing.T) {
	a, ctx := newAPI(), t.Context()
	s := open(t, a, "")
	one := lease.Record{Version: 1, Owner: "ann", Token: 1, TTL: 1500 * time.Millisecond}
	two, three := one, one
	two.Version, three.Version = 2, 3
	require.NoError(t, s.Swap(ctx, "shop-downing", lease.Record{}, one))
	o := a.objects["troupe-shop-downing"]
	require.Equal(t, "ann", *o.Spec.HolderIdentity)
	require.EqualValues(t, 1, *o.Spec.LeaseTransitions)
	require.EqualValues(t, 2, *o.Spec.LeaseDurationSeconds, "1.5 s, rounded up")

	a.requests = nil
	require.NoError(t, s.Swap(ctx, "shop-downing", one, two))
	require.Len(t, a.requests, 1, "a renewal is one request")
	a.change("troupe-shop-downing", func(o *leaseObject) { o.Metadata.Labels = map[string]string{"team": "shop"} })
	require.NoError(t, s.Swap(ctx, "shop-downing", two, three), "the lease is the same")
	require.Equal(t, "shop", a.objects["troupe-shop-downing"].Metadata.Labels["team"], "what others add is kept")

	delete(a.objects, "troupe-shop-downing")
	require.ErrorIs(t, s.Swap(ctx, "shop-downing", three, lease.Record{Version: 4}), lease.ErrChanged)
	require.Empty(t, a.objects, "a renewal doesn't create it again")
	got, err := s.Get(ctx, "shop-downing")
	require.NoError(t, err)
	require.Zero(t, got)

	a.change("troupe-theirs", func(o *leaseObject) { o.Metadata.Annotations = nil })
	_, err = s.Get(ctx, "theirs")
	require.ErrorContains(t, err, "object troupe-theirs belongs to another program: choose another Prefix")
	require.ErrorIs(t, s.Swap(ctx, "theirs", lease.Record{}, one), lease.ErrChanged)
	require.ErrorContains(t, s.Swap(ctx, "theirs", one, two), "another program")
	a.change("troupe-theirs", func(o *leaseObject) {
		o.Metadata.Annotations = map[string]string{"troupe/version": "1", "troupe/ttl": "soon"}
	})
	_, err = s.Get(ctx, "theirs")
	require.ErrorContains(t, err, "damaged annotation troupe/ttl")
}

// everChanging is an API that modifies an object each time it is read.
type everChanging struct{ *api }

func (r everChanging) RoundTrip(q *http.Request) (*http.Response, error) {
	answer, err := r.api.RoundTrip(q)
	if q.Method == http.MethodGet {
		r.change("troupe-x", func(*leaseObject) {})
	}
	return answer, err
}

func TestEndlessConflictsInvalidArgumentsAndDeniedAccessReturnErrors(t *testing.T) {
	a, dir := newAPI(), t.TempDir()
	require.NoError(t, mount(dir, "first", nil))
	s, err := kubernetes.New(kubernetes.Config{Account: dir}.Over(everChanging{a}))
	require.NoError(t, err)
	ctx, one := t.Context(), lease.Record{Version: 1, TTL: time.Second}
	require.NoError(t, s.Swap(ctx, "x", lease.Record{}, one))
	a.change("troupe-x", func(*leaseObject) {})
	require.ErrorContains(t, s.Swap(ctx, "x", one, lease.Record{Version: 2}), "changes faster than it can be written")
	require.ErrorContains(t, s.Swap(ctx, "x", one, lease.Record{Version: 3}), "version 3 after 1")
	require.ErrorContains(t, s.Swap(ctx, "y", lease.Record{}, lease.Record{Version: 1, Token: 1 << 31}), "Kubernetes keeps tokens up to 2147483647")
	_, err = s.Get(ctx, "a b")
	require.ErrorContains(t, err, "letters, digits")
	ended, cancel := context.WithCancelCause(ctx)
	cancel(errors.New("enough"))
	_, err = s.Get(ended, "x")
	require.Error(t, err)

	elsewhere, err := kubernetes.New(kubernetes.Config{Account: dir, Namespace: "bank"}.Over(a))
	require.NoError(t, err)
	_, err = elsewhere.Get(ctx, "x")
	require.ErrorContains(t, err, `cannot get resource "leases": give the service account a role that permits it`)
	for _, prefix := range []string{"-a", "A", "a.b", "a/", strings.Repeat("a", 101)} {
		_, err := kubernetes.New(kubernetes.Config{Account: dir, Prefix: prefix}.Over(a))
		require.ErrorContains(t, err, "want up to 100 lower-case letters, digits and dashes", prefix)
	}
}

// The fake API refuses the names that Kubernetes would refuse.
func TestLeaseNamesBecomeValidObjectNames(t *testing.T) {
	a := newAPI()
	s := open(t, a, strings.Repeat("p", 100))
	names := []string{"shop", "Shop", "SHOP", "shop-", "shop_", "shop.", "a.b", "a..b", "a.-b", "-", strings.Repeat("X", 100)}
	for _, name := range names {
		require.NoError(t, s.Swap(t.Context(), name, lease.Record{}, lease.Record{Version: 1, Owner: name}), name)
	}
	for _, name := range names {
		got, err := s.Get(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, name, got.Owner)
	}
	require.Contains(t, a.objects, strings.Repeat("p", 100)+"shop")
}

// roundTripper is an API with faults.
type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func refusal(code int, retryAfter string) (*http.Response, error) {
	answer := httptest.NewRecorder()
	answer.Header().Set("Retry-After", retryAfter)
	status(answer, code, "try again later")
	return answer.Result(), nil
}

func openOver(t *testing.T, transport roundTripper) *kubernetes.Store {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, mount(dir, "first", nil))
	s, err := kubernetes.New(kubernetes.Config{Account: dir}.Over(transport))
	require.NoError(t, err)
	return s
}

func TestARetriedWriteKnowsWhoHasWon(t *testing.T) {
	mine, theirs := lease.Record{Owner: "ann", Token: 1, TTL: time.Second}, lease.Record{Owner: "bob", Token: 1, TTL: time.Second}
	for _, version := range []uint64{0, 1} { // a POST and a PUT
		for _, winner := range []string{"ann", "bob", "unknown"} {
			synctest.Test(t, func(t *testing.T) {
				a, ctx, failed := newAPI(), t.Context(), false
				rival, old := open(t, a, ""), lease.Record{Version: version}
				if version > 0 {
					require.NoError(t, rival.Swap(ctx, "x", lease.Record{}, old))
				}
				mine.Version, theirs.Version = version+1, version+1
				err := openOver(t, func(r *http.Request) (*http.Response, error) {
					if r.Method == http.MethodGet || failed {
						return a.RoundTrip(r)
					}
					failed = true
					if winner == "ann" {
						_, _ = a.RoundTrip(r)
					} else {
						require.NoError(t, rival.Swap(ctx, "x", old, theirs))
					}
					if winner == "unknown" {
						require.NoError(t, rival.Swap(ctx, "x", theirs, lease.Record{Version: version + 2}))
					}
					return refusal(http.StatusGatewayTimeout, "")
				}).Swap(ctx, "x", old, mine)
				require.Equal(t, winner == "ann", err == nil, "%s: %v", winner, err)
				require.Equal(t, winner == "bob", errors.Is(err, lease.ErrChanged), "%s: %v", winner, err)
			})
		}
	}
}

func TestThrottlingIsRetriedWithinTheTimeoutOfTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, busyUntil := newAPI(), time.Now().Add(18*time.Second)
		s := openOver(t, func(r *http.Request) (*http.Response, error) {
			if time.Now().Before(busyUntil) {
				return refusal(http.StatusTooManyRequests, "2")
			}
			return a.RoundTrip(r)
		})
		l, err := lease.New(testkit.New(t), s, lease.Settings{Name: "x", Owner: "ann", TTL: time.Minute, Timeout: 12 * time.Second})
		require.NoError(t, err)
		_, err = l.Acquire(t.Context(), nil)
		require.ErrorContains(t, err, "429 Too Many Requests", "the caller gets the cause, not a timeout")
		_, err = l.Acquire(t.Context(), nil)
		require.NoError(t, err)
	})
}
