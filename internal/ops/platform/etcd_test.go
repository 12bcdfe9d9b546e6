package platform_test

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/platform"
)

// members simulates the hosts of an etcd cluster. asked lists those that received a request, in order.
type members struct {
	asked  []string
	answer map[string]func(w http.ResponseWriter, r *http.Request)
}

func (m *members) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	m.asked = append(m.asked, r.URL.Hostname())
	m.answer[r.URL.Hostname()](w, r)
}

func (m *members) take() string {
	all := strings.Join(m.asked, " ")
	m.asked = nil
	return all
}

func fine(w http.ResponseWriter, _ *http.Request) {
	_, _ = io.WriteString(w, `{"header":{"revision":"4"},"succeeded":true,"kvs":[{"key":"aw==","version":"3","value":"dg=="}],"count":"1"}`)
}

func leaderless(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusServiceUnavailable)
	_, _ = io.WriteString(w, `{"error":"etcdserver: no leader","message":"etcdserver: no leader","code":14}`)
}

func refusing(status int, message string) func(http.ResponseWriter, *http.Request) {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, `{"message":"`+message+`"}`)
	}
}

var learner = refusing(http.StatusBadRequest, "etcdserver: rpc not supported for learner")

func hanging(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func TestTheClientFailsOverToAWorkingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &members{answer: map[string]func(http.ResponseWriter, *http.Request){"a": hanging, "b": leaderless, "c": fine}}
		e, err := platform.NewEtcd([]string{"http://a:2379", "http://b:2379", "http://c:2379"}, served{m}, "", "")
		require.NoError(t, err)
		begin := time.Now()
		found, err := e.Get(t.Context(), "k")
		require.NoError(t, err)
		require.Equal(t, platform.Pair{Key: []byte("k"), Value: []byte("v"), Version: 3}, found)
		require.Equal(t, time.Second, time.Since(begin), "a was given a second")
		require.Equal(t, "a b c", m.take())
		_, err = e.List(t.Context(), "k")
		require.NoError(t, err)
		require.Equal(t, "c", m.take(), "the last member that answered is asked first")

		m.answer["c"], m.answer["a"] = learner, fine
		done, err := e.Swap(t.Context(), "k", 3, nil)
		require.NoError(t, err)
		require.True(t, done)
		require.Equal(t, "c a", m.take(), "a learner is passed over")

		m.answer["c"] = leaderless
		m.answer["a"] = leaderless
		begin = time.Now()
		_, err = e.Get(t.Context(), "k")
		require.InDelta(t, 4.5, time.Since(begin).Seconds(), 0.5, "retried for 5 s")
		require.EqualError(t, err, strings.Join([]string{
			"http://a:2379: the API answers 503 Service Unavailable: etcdserver: no leader",
			"http://b:2379: the API answers 503 Service Unavailable: etcdserver: no leader",
			"http://c:2379: the API answers 503 Service Unavailable: etcdserver: no leader",
		}, "\n"))
	})
}

func TestEtcdListsByPrefixAndReportsAMissingLeaseOrPassword(t *testing.T) {
	for prefix, want := range map[string]string{"a/": `"range_end":"YTA="`, "a\xff": `"range_end":"Yg=="`, "\xff": `"range_end":"AA=="`} {
		e, err := platform.NewEtcd(nil, served{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			require.NoError(t, err)
			require.Contains(t, string(body), want)
			fine(w, r)
		})}, "", "")
		require.NoError(t, err)
		_, err = e.List(t.Context(), prefix)
		require.NoError(t, err)
	}
	e, err := platform.NewEtcd(nil, served{http.HandlerFunc(fine)}, "", "")
	require.NoError(t, err)
	require.ErrorContains(t, e.Put(t.Context(), "k", nil, time.Minute), "hasn't granted a lease")
	_, err = platform.NewEtcd(nil, nil, "ann", "")
	require.ErrorContains(t, err, "give both a user and a file with the password")
}

func TestARetriedSwapKnowsWhoHasWon(t *testing.T) {
	for _, c := range []struct {
		version uint64 // the version that the swap expects; the key has version 3 and the value v
		value   string
		won     bool
		err     error
	}{{2, "v", true, nil}, {2, "other", false, nil}, {1, "v", false, platform.ErrUncertain}} {
		m := &members{answer: map[string]func(http.ResponseWriter, *http.Request){
			"a": refusing(http.StatusServiceUnavailable, "etcdserver: request timed out"),
			"b": func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/v3/kv/txn" {
					_, _ = io.WriteString(w, `{}`)
					return
				}
				fine(w, r)
			},
		}}
		e, err := platform.NewEtcd([]string{"http://a", "http://b"}, served{m}, "", "")
		require.NoError(t, err)
		won, err := e.Swap(t.Context(), "k", c.version, []byte(c.value))
		require.ErrorIs(t, err, c.err)
		require.Equal(t, c.won, won)
	}
}

func TestAStaleTokenIsReplacedWithinOneRead(t *testing.T) {
	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte("secret"), 0o600))
	for title, c := range map[string]struct {
		stale func(http.ResponseWriter, *http.Request)
		next  string // the valid token; empty if authentication is disabled
	}{
		"etcd was rebuilt":            {hanging, "second"},
		"the token has expired":       {refusing(http.StatusUnauthorized, "etcdserver: invalid auth token"), "second"},
		"a role has changed":          {refusing(http.StatusInternalServerError, "auth: revision in header is old"), "second"},
		"authentication was disabled": {refusing(http.StatusUnauthorized, "etcdserver: invalid auth token"), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			valid := "first"
			e, err := platform.NewEtcd(nil, served{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch sent, signIn := r.Header.Get("Authorization"), r.URL.Path == "/v3/auth/authenticate"; {
				case signIn && valid == "":
					refusing(http.StatusPreconditionFailed, "etcdserver: authentication is not enabled")(w, r)
				case signIn:
					_, _ = io.WriteString(w, `{"token":"`+valid+`"}`)
				case sent == valid:
					fine(w, r)
				case sent == "":
					refusing(http.StatusBadRequest, "etcdserver: user name is empty")(w, r)
				default:
					c.stale(w, r)
				}
			})}, "ann", password)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for _, valid = range []string{"first", c.next} {
				_, err = e.Get(ctx, "k")
				require.NoError(t, err, title)
			}
		})
	}
}

func TestPermanentRefusalsOfEtcdNameTheFix(t *testing.T) {
	for fix, answer := range map[string]func(http.ResponseWriter, *http.Request){
		"etcdctl alarm disarm":  refusing(http.StatusTooManyRequests, "etcdserver: mvcc: database space exceeded"),
		"cluster/lease/etcdv3":  refusing(http.StatusBadRequest, "CommonName of client sending a request against gateway will be ignored and not used as expected"),
		"--enable-grpc-gateway": http.NotFound,
	} {
		m := &members{answer: map[string]func(http.ResponseWriter, *http.Request){"a": answer, "b": answer}}
		e, err := platform.NewEtcd([]string{"http://a", "http://b"}, served{m}, "", "")
		require.NoError(t, err)
		_, err = e.Swap(t.Context(), "k", 0, nil)
		require.ErrorContains(t, err, fix)
		require.LessOrEqual(t, len(m.asked), 2, "not retried")
	}
}
