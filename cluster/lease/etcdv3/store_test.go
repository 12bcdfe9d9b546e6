package etcdv3_test

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
	"github.com/troupe-go/troupe/cluster/lease/etcdv3"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

func record(version uint64) lease.Record {
	return lease.Record{Version: version, Owner: "ann", Token: 1, TTL: time.Second}
}

func openGateway(t *testing.T, cfg etcd.Config) *etcd.Store {
	t.Helper()
	s, err := etcd.New(cfg)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestStore(t *testing.T) {
	t.Parallel()
	url, ctx := servertest.Etcd(t), t.Context()
	var opened atomic.Int32
	leasetest.Run(t, func(t *testing.T) lease.Store {
		return open(t, etcdv3.Config{Endpoints: []string{url}, Prefix: fmt.Sprintf("test-%d/", opened.Add(1))})
	})
	s, root := open(t, etcdv3.Config{Endpoints: []string{url}}), admin(t, url)

	t.Run("the gateway store shares the leases", func(t *testing.T) {
		leasetest.Shared(t, s, openGateway(t, etcd.Config{Endpoints: []string{url}}))
		leasetest.Shared(t, openGateway(t, etcd.Config{Endpoints: []string{url}, Prefix: "b/"}), open(t, etcdv3.Config{Endpoints: []string{url}, Prefix: "b/"}))
	})
	t.Run("a key of another program", func(t *testing.T) {
		_, err := root.Put(ctx, "troupe/lease/theirs", "10.0.0.1:80")
		require.NoError(t, err)
		_, err = s.Get(ctx, "theirs")
		require.ErrorContains(t, err, "choose another Prefix")
	})
	t.Run("the warning lasts until etcd compacts", func(t *testing.T) {
		warning := func() string {
			text, err := s.Inspect(ctx)
			require.NoError(t, err)
			return text
		}
		require.Empty(t, warning())
		s.WarnAbove(50)
		require.Contains(t, warning(), "--auto-compaction-retention")
		latest, err := root.Get(ctx, "x")
		require.NoError(t, err)
		_, err = root.Compact(ctx, latest.Header.Revision)
		require.NoError(t, err)
		require.Empty(t, warning())
	})
	t.Run("a file chooses the store", func(t *testing.T) {
		file := write(t, filepath.Join(t.TempDir(), "shop.yaml"), `cluster: {lease: {store: {etcdv3: {endpoints: ["`+url+`"], timeout: 4s}}}}`)
		var cfg config.Config
		require.NoError(t, config.Load(file, &cfg, config.As("etcdv3", etcdv3.Config.Open)))
		defer cfg.Cluster.Lease.Store.(*etcdv3.Store).Close()
		found, err := cfg.Cluster.Lease.Store.Get(ctx, "shared")
		require.NoError(t, err)
		require.EqualValues(t, 1, found.Version)
	})
}

// The frozen member applies the write, so the retry finds the result of its own first attempt.
func TestAWriteWhoseAnswerIsLostSucceeds(t *testing.T) {
	t.Parallel()
	url, ctx := servertest.Etcd(t), t.Context()
	frozen, healthy := startProxy(t, url), startProxy(t, "")
	s := open(t, etcdv3.Config{Endpoints: []string{frozen.url, healthy.url}})
	require.NoError(t, s.Swap(ctx, "x", record(0), record(1)))
	frozen.mute.Store(true)
	healthy.switchTo(url)
	for version := uint64(1); version < 5; version++ {
		require.NoError(t, s.Swap(ctx, "x", record(version), record(version+1)))
	}
}

func TestStoresSignInByCertificateOrPasswordAndSurviveRotation(t *testing.T) {
	t.Parallel()
	certificateFile, keyFile, certificate := selfSigned(t)
	url, secure := servertest.EtcdTLS(t, certificateFile, keyFile)
	ctx, root := t.Context(), admin(t, url)
	for range 50 { // so that tokens name a position that a new etcd hasn't reached
		_, err := root.Put(ctx, "filler", "")
		require.NoError(t, err)
	}
	enableUsers(t, root)

	t.Run("a client certificate signs in", func(t *testing.T) {
		require.NoError(t, open(t, etcdv3.Config{Endpoints: []string{secure}, TLS: certificate}).Swap(ctx, "x", record(0), record(1)))
		_, err := openGateway(t, etcd.Config{Endpoints: []string{secure}, TLS: certificate}).Get(ctx, "x")
		require.ErrorContains(t, err, "module cluster/lease/etcdv3")
		_, err = open(t, etcdv3.Config{Endpoints: []string{secure}, TLS: certificate, Prefix: "other/"}).Get(ctx, "x")
		require.ErrorContains(t, err, "permission denied")
		_, err = open(t, etcdv3.Config{Endpoints: []string{secure}, TLS: &tls.Config{}, Timeout: 6 * time.Second}).Get(ctx, "x")
		require.ErrorContains(t, err, "unknown authority")
	})

	p, password := startProxy(t, url), write(t, filepath.Join(t.TempDir(), "password"), "wrong\n")
	stores := []lease.Store{
		open(t, etcdv3.Config{Endpoints: []string{p.url}, User: "ann", PasswordFile: password}),
		openGateway(t, etcd.Config{Endpoints: []string{p.url}, User: "ann", PasswordFile: password}),
	}
	read := func(title string, want lease.Record) {
		for _, s := range stores {
			found, err := s.Get(ctx, "x")
			require.NoError(t, err, "%s: %T", title, s)
			require.Equal(t, want, found, title)
		}
	}
	_, err := stores[0].Get(ctx, "x")
	require.ErrorContains(t, err, "sign in as ann: etcdserver: authentication failed")
	write(t, password, "secret\n")
	read("the password is corrected", record(1))

	_, err = root.UserChangePassword(ctx, "ann", "rotated")
	require.NoError(t, err)
	write(t, password, "rotated")
	read("the password is rotated", record(1))

	rebuilt := servertest.Etcd(t)
	enableUsers(t, admin(t, rebuilt))
	write(t, password, "secret")
	p.switchTo(rebuilt)
	read("etcd is rebuilt", lease.Record{})
}

func TestAFullEtcdNamesTheFix(t *testing.T) {
	t.Parallel()
	url := servertest.EtcdWith(t, "--quota-backend-bytes", "100000")
	_, err := admin(t, url).Put(t.Context(), "filler", strings.Repeat("x", 200_000))
	require.ErrorContains(t, err, "database space exceeded")
	for _, s := range []lease.Store{open(t, etcdv3.Config{Endpoints: []string{url}}), openGateway(t, etcd.Config{Endpoints: []string{url}})} {
		require.ErrorContains(t, s.Swap(t.Context(), "x", record(0), record(1)), "etcdctl alarm disarm", "%T", s)
	}
}

func TestOpenRejectsAnInvalidConfig(t *testing.T) {
	for want, cfg := range map[string]etcdv3.Config{
		"give both a user and a file": {User: "ann"},
		"is negative":                 {Timeout: -1},
		`endpoint "etcd": want one`:   {Endpoints: []string{"etcd"}},
		"contains a user":             {Endpoints: []string{"http://ann:secret@etcd:2379"}},
		"or https for all":            {Endpoints: []string{"a:2379", "https://b:2379"}},
	} {
		_, err := cfg.Open()
		require.ErrorContains(t, err, want)
	}
}
