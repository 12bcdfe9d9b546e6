package etcd_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
)

func open(t *testing.T, m *member, cfg etcd.Config) *etcd.Store {
	t.Helper()
	s, err := etcd.New(cfg.Over(m))
	require.NoError(t, err)
	return s
}

func TestStore(t *testing.T) {
	leasetest.RunVirtual(t, func(t *testing.T) lease.Store { return open(t, newMember(), etcd.Config{}) })
	m := newMember()
	leasetest.Shared(t, open(t, m, etcd.Config{}), open(t, m, etcd.Config{}))
}

func TestTheStoreSignsInReusesItsTokenAndRenewsItOnExpiry(t *testing.T) {
	m, ctx, file := newMember(), t.Context(), filepath.Join(t.TempDir(), "password")
	m.password = "secret"
	s := open(t, m, etcd.Config{User: "ann", PasswordFile: file})
	_, err := s.Get(ctx, "x")
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NoError(t, os.WriteFile(file, []byte("\n"), 0o600))
	_, err = s.Get(ctx, "x")
	require.ErrorContains(t, err, "password is empty")
	require.NoError(t, os.WriteFile(file, []byte("wrong\n"), 0o600))
	_, err = s.Get(ctx, "x")
	require.EqualError(t, err, "etcd lease x: sign in as ann: http://127.0.0.1:2379: the API answers 400 Bad Request: "+
		"etcdserver: authentication failed, invalid user ID or password")
	require.NoError(t, os.WriteFile(file, []byte("secret\n"), 0o600))
	one := lease.Record{Version: 1, Owner: "ann", Token: 1, TTL: time.Second}
	require.NoError(t, s.Swap(ctx, "x", lease.Record{}, one))
	_, err = s.Get(ctx, "x")
	require.NoError(t, err)
	require.Equal(t, 1, m.tokens, "the token is used again")

	m.tokens++ // the old token has expired
	two := one
	two.Version = 2
	require.NoError(t, s.Swap(ctx, "x", one, two))
	got, err := s.Get(ctx, "x")
	require.NoError(t, err)
	require.Equal(t, two, got)
	_, err = open(t, m, etcd.Config{}).Get(ctx, "x")
	require.ErrorContains(t, err, "user name is empty")
}

func TestForeignValuesAndInvalidArgumentsReturnErrors(t *testing.T) {
	m, ctx := newMember(), t.Context()
	s := open(t, m, etcd.Config{Prefix: "p/"})
	m.keys["p/theirs"] = keyValue{Key: []byte("p/theirs"), Version: 1, Value: []byte("10.0.0.1:80")}
	_, err := s.Get(ctx, "theirs")
	require.ErrorContains(t, err, "key p/theirs has something else: choose another Prefix")
	m.keys["p/theirs"] = keyValue{Key: []byte("p/theirs"), Version: 1, Value: []byte(`{"a":1}`)}
	_, err = s.Get(ctx, "theirs")
	require.ErrorContains(t, err, "choose another Prefix")
	require.ErrorContains(t, s.Swap(ctx, "x", lease.Record{}, lease.Record{Version: 2}), "version 2 after 0")
	_, err = s.Get(ctx, "a b")
	require.ErrorContains(t, err, "letters, digits")
	ended, cancel := context.WithCancelCause(ctx)
	cancel(errors.New("enough"))
	_, err = s.Get(ended, "x")
	require.Error(t, err)
	_, err = etcd.New(etcd.Config{Endpoints: []string{"10.0.0.1:2379"}})
	require.EqualError(t, err, `etcd leases: address "10.0.0.1:2379": want one like https://10.0.0.1:2379`)
}
