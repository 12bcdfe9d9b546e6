package etcdv3

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/ops/etcdtoken"
)

// maxRevisions is the number of revisions that etcd may retain before Inspect warns. About ten
// times as many revisions would fill etcd's default storage quota.
const maxRevisions = 1_000_000

// Store is a [lease.Store] in etcd. Create one with [New].
type Store struct {
	cfg          Config
	connector    *connector
	tokens       *etcdtoken.Keeper
	maxRevisions int64
}

// New returns a store that is configured by cfg. It doesn't contact etcd yet.
func New(cfg Config) (*Store, error) {
	cfg, err := cfg.resolved()
	if err != nil {
		return nil, fmt.Errorf("etcd leases: %w", err)
	}
	return &Store{cfg, &connector{cfg: cfg}, etcdtoken.New(cfg.User, cfg.PasswordFile), maxRevisions}, nil
}

// ClientTLS returns [Config].TLS, so that the doctor can report a client certificate that expires.
func (s *Store) ClientTLS() *tls.Config { return s.cfg.TLS }

// Close closes the connections, once the operations in progress have ended. The store can still be
// used, and then connects again.
func (s *Store) Close() { s.connector.close() }

// value is the JSON form of a lease record in etcd. It has no version field, because etcd's own
// version of the key serves as Record.Version.
type value struct {
	Owner string      `json:"owner"`
	Token lease.Token `json:"token"`
	TTL   string      `json:"ttl"`
}

// Get implements [lease.Store].
func (s *Store) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := errors.Join(lease.ValidName(name), ctx.Err()); err != nil {
		return lease.Record{}, err
	}
	found, err := s.get(ctx, s.cfg.Prefix+name)
	if err != nil {
		return lease.Record{}, fmt.Errorf("etcd lease %s: %w", name, err)
	}
	if len(found.Kvs) == 0 {
		return lease.Record{}, nil
	}
	pair := found.Kvs[0]
	var v value
	err = json.Unmarshal(pair.Value, &v)
	ttl, ttlErr := time.ParseDuration(v.TTL)
	if err = errors.Join(err, ttlErr); err != nil {
		return lease.Record{}, fmt.Errorf("etcd lease %s: key %s has something else: choose another Prefix (%w)", name, pair.Key, err)
	}
	return lease.Record{Version: uint64(pair.Version), Owner: v.Owner, Token: v.Token, TTL: ttl}, nil
}

func (s *Store) get(ctx context.Context, key string, options ...clientv3.OpOption) (found *clientv3.GetResponse, err error) {
	err = s.retry(ctx, func(ctx context.Context, kv clientv3.KV) (err error) {
		found, err = kv.Get(ctx, key, options...)
		return err
	})
	return found, err
}

// Swap implements [lease.Store].
func (s *Store) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := errors.Join(lease.ValidName(name), ctx.Err()); err != nil {
		return err
	}
	if next.Version != old.Version+1 {
		return fmt.Errorf("lease %s: version %d after %d", name, next.Version, old.Version)
	}
	text, err := json.Marshal(value{next.Owner, next.Token, next.TTL.String()})
	if err != nil {
		return err
	}
	key, attempts := s.cfg.Prefix+name, 0
	var answer *clientv3.TxnResponse
	err = s.retry(ctx, func(ctx context.Context, kv clientv3.KV) (err error) {
		answer, err = kv.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), "=", int64(old.Version))).
			Then(clientv3.OpPut(key, string(text))).Else(clientv3.OpGet(key)).Commit()
		// Count only the attempts that may have written the key.
		if !etcdtoken.IsRefusal(err) {
			attempts++
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Errorf("etcd lease %s: %w", name, err)
	case answer.Succeeded:
		return nil
	case attempts == 1 || len(answer.Responses) == 0:
		return lease.ErrChanged
	}
	// The comparison may have failed because an earlier attempt has written the key.
	for _, pair := range answer.Responses[0].GetResponseRange().GetKvs() {
		if version := uint64(pair.Version); version > next.Version {
			return fmt.Errorf("etcd lease %s: the key has changed more than once, and an earlier attempt may have succeeded", name)
		} else if version == next.Version && string(pair.Value) == string(text) {
			return nil
		}
	}
	return lease.ErrChanged
}

// Inspect implements [lease.Inspector]. It warns if etcd retains more than a million revisions.
func (s *Store) Inspect(ctx context.Context) (warning string, err error) {
	latest, err := s.get(ctx, s.cfg.Prefix)
	if err == nil && latest.Header.GetRevision() > s.maxRevisions {
		// A read at an old revision succeeds only if etcd hasn't compacted that revision.
		if _, err = s.get(ctx, s.cfg.Prefix, clientv3.WithRev(latest.Header.GetRevision()-s.maxRevisions)); err == nil {
			return fmt.Sprintf("etcd retains more than %d revisions, and refuses all renewals once it is full: "+
				"start etcd with --auto-compaction-retention=1h, or with a shorter retention", s.maxRevisions), nil
		}
	}
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return "", fmt.Errorf("etcd leases: %w", err)
	}
	return "", nil
}
