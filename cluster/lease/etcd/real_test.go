package etcd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/internal/testing/servertest"
	"github.com/troupe-go/troupe/testkit"
)

func openReal(t *testing.T, cfg etcd.Config) *etcd.Store {
	t.Helper()
	s, err := etcd.New(cfg)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestAStoreInRealEtcdConformsAndWarnsOfMissingCompaction(t *testing.T) {
	t.Parallel()
	url := servertest.Etcd(t)
	var opened atomic.Int32
	leasetest.Run(t, func(t *testing.T) lease.Store {
		return openReal(t, etcd.Config{Endpoints: []string{url}, Prefix: fmt.Sprintf("test-%d/", opened.Add(1))})
	})
	shared := etcd.Config{Endpoints: []string{url}}
	leasetest.Shared(t, openReal(t, shared), openReal(t, shared))

	s := openReal(t, shared)
	warning := func() string {
		text, err := s.Inspect(t.Context())
		require.NoError(t, err)
		return text
	}
	require.Empty(t, warning())
	s.WarnAbove(50)
	require.Contains(t, warning(), "--auto-compaction-retention")
	defer http.DefaultClient.CloseIdleConnections()
	var latest struct{ Header struct{ Revision string } }
	require.NoError(t, json.Unmarshal(ask(t, url+"/v3/kv/range", `{"key":"eA=="}`), &latest))
	ask(t, url+"/v3/kv/compaction", `{"revision":"`+latest.Header.Revision+`"}`)
	require.Empty(t, warning())
}

// ask sends a request to the JSON gateway of etcd, as an administrator does.
func ask(t *testing.T, url, request string) []byte {
	t.Helper()
	answer, err := http.Post(url, "application/json", strings.NewReader(request))
	require.NoError(t, err)
	defer answer.Body.Close()
	require.Equal(t, http.StatusOK, answer.StatusCode, url)
	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return text
}

// A lease stays with its holder while etcd loses its leader.
func TestALeaseSurvivesTheDeathOfEtcdsLeader(t *testing.T) {
	t.Parallel()
	members := servertest.EtcdCluster(t, 3)
	defer http.DefaultClient.CloseIdleConnections()
	leads := func(m servertest.Member) bool {
		var status struct {
			Header struct {
				ID string `json:"member_id"`
			}
			Leader string
		}
		require.NoError(t, json.Unmarshal(ask(t, m.URL+"/v3/maintenance/status", "{}"), &status))
		return status.Leader == status.Header.ID
	}
	var at int
	testkit.Eventually(t, time.Minute, func() error { // a stall of the machine causes an election
		at = slices.IndexFunc(members, leads)
		if at < 0 {
			return errors.New("no member leads")
		}
		return nil
	})
	members[0], members[at] = members[at], members[0] // the holder talks to the leader
	cfg := etcd.Config{Endpoints: []string{members[0].URL, members[1].URL, members[2].URL}}
	sys, store := testkit.New(t), openReal(t, cfg)
	ann, err := lease.New(sys, store, lease.Settings{Name: "stamp", Owner: "ann", TTL: 2 * time.Minute, RenewEvery: 500 * time.Millisecond, Timeout: time.Second})
	require.NoError(t, err)
	var token lease.Token
	testkit.Eventually(t, time.Minute, func() (err error) { // a busy machine may exceed the Timeout
		token, err = ann.Acquire(t.Context(), func(err error) { t.Error(err) })
		return err
	})

	members[0].Kill()
	var first lease.Record
	testkit.Eventually(t, time.Minute, func() error {
		now, err := store.Get(t.Context(), "stamp")
		if first.Version == 0 {
			first = now
		}
		if err != nil || now.Version < first.Version+2 {
			return fmt.Errorf("not renewed since the leader died: %v %w", now, err)
		}
		return nil
	})
	kept, ok := ann.Check()
	require.True(t, ok)
	require.Equal(t, token, kept)
	testkit.Eventually(t, time.Minute, func() error { return ann.Release(t.Context()) })
}

// The user may write only the keys of the leases.
func TestAccessToRealEtcdNeedsTheRightPasswordAndPrefix(t *testing.T) {
	t.Parallel()
	url, ctx := servertest.Etcd(t), t.Context()
	defer http.DefaultClient.CloseIdleConnections()
	for _, request := range [][2]string{
		{"user/add", `{"name":"root","password":"the root"}`},
		{"role/add", `{"name":"root"}`},
		{"user/grant", `{"user":"root","role":"root"}`},
		{"user/add", `{"name":"ann","password":"secret"}`},
		{"role/add", `{"name":"leases"}`},
		{"role/grant", `{"name":"leases","perm":{"permType":"READWRITE","key":"dHJvdXBlL2xlYXNlLw==","range_end":"dHJvdXBlL2xlYXNlMA=="}}`}, // troupe/lease/ to troupe/lease0
		{"user/grant", `{"user":"ann","role":"leases"}`},
		{"enable", `{}`},
	} {
		ask(t, url+"/v3/auth/"+request[0], request[1])
	}
	file := filepath.Join(t.TempDir(), "password")
	cfg := etcd.Config{Endpoints: []string{url}, User: "ann", PasswordFile: file}
	require.NoError(t, os.WriteFile(file, []byte("wrong\n"), 0o600))
	s := openReal(t, cfg)
	_, err := s.Get(ctx, "x")
	require.ErrorContains(t, err, "sign in as ann: "+url+": the API answers 400 Bad Request: etcdserver: authentication failed, invalid user ID or password")
	require.NoError(t, os.WriteFile(file, []byte("secret\n"), 0o600))
	one := lease.Record{Version: 1, Owner: "ann", Token: 1, TTL: time.Second}
	require.NoError(t, s.Swap(ctx, "x", lease.Record{}, one))
	got, err := s.Get(ctx, "x")
	require.NoError(t, err)
	require.Equal(t, one, got)

	cfg.Prefix = "other/"
	_, err = openReal(t, cfg).Get(ctx, "x")
	require.ErrorContains(t, err, "permission denied")
	_, err = openReal(t, etcd.Config{Endpoints: []string{url}}).Get(ctx, "x")
	require.ErrorContains(t, err, "user name is empty")
}
