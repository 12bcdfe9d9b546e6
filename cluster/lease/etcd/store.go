package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Config configures a [Store]. The zero value uses an etcd on this machine.
type Config struct {
	// Endpoints are the addresses of etcd's members. List all members, so that the store can switch
	// to another one after a failure. Default "http://127.0.0.1:2379".
	Endpoints []string
	// Prefix is the prefix of the keys. Default "troupe/lease/".
	Prefix string
	// User is the user name, if etcd requires one. It needs the right to read and write the keys.
	// Default: none.
	User string
	// PasswordFile is a file with the password of User. It is read whenever User signs in.
	PasswordFile string
	// TLS configures connections over https, such as a certificate for this client. Default:
	// the authorities that the system trusts.
	TLS *tls.Config

	transport http.RoundTripper // replaces the network in tests; otherwise nil
}

// maxRevisions is the number of revisions that etcd may retain before Inspect warns. About ten
// times as many revisions would fill etcd's default storage quota.
const maxRevisions = 1_000_000

// Store is a [lease.Store] in etcd. Create one with [New].
type Store struct {
	etcd         *platform.Etcd
	prefix       string
	maxRevisions int64
	tls          *tls.Config
}

// New returns a store that is configured by cfg. It doesn't contact etcd yet.
func New(cfg Config) (*Store, error) {
	transport := cfg.transport
	if transport == nil {
		transport = platform.Transport(cfg.TLS)
	}
	client, err := platform.NewEtcd(cfg.Endpoints, transport, cfg.User, cfg.PasswordFile)
	if err != nil {
		return nil, fmt.Errorf("etcd leases: %w", err)
	}
	return &Store{client, cmp.Or(cfg.Prefix, "troupe/lease/"), maxRevisions, cfg.TLS}, nil
}

// ClientTLS returns [Config].TLS, so that the doctor can report a client certificate that expires.
func (s *Store) ClientTLS() *tls.Config { return s.tls }

// Close closes idle connections. The store can still be used.
func (s *Store) Close() { s.etcd.Close() }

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
	found, err := s.etcd.Get(ctx, s.prefix+name)
	if err != nil {
		return lease.Record{}, fmt.Errorf("etcd lease %s: %w", name, err)
	}
	if found.Version == 0 {
		return lease.Record{}, nil
	}
	var v value
	err = json.Unmarshal(found.Value, &v)
	ttl, ttlErr := time.ParseDuration(v.TTL)
	if err = errors.Join(err, ttlErr); err != nil {
		return lease.Record{}, fmt.Errorf("etcd lease %s: key %s has something else: choose another Prefix (%w)", name, found.Key, err)
	}
	return lease.Record{Version: found.Version, Owner: v.Owner, Token: v.Token, TTL: ttl}, nil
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
	done, err := s.etcd.Swap(ctx, s.prefix+name, old.Version, text)
	switch {
	case err != nil:
		return fmt.Errorf("etcd lease %s: %w", name, err)
	case !done:
		return lease.ErrChanged
	}
	return nil
}

// Inspect implements [lease.Inspector]. It warns if etcd retains more than a million revisions.
func (s *Store) Inspect(ctx context.Context) (warning string, err error) {
	retains, err := s.etcd.Retains(ctx, s.prefix, s.maxRevisions)
	if err != nil {
		return "", fmt.Errorf("etcd leases: %w", err)
	}
	if !retains {
		return "", nil
	}
	return fmt.Sprintf("etcd retains more than %d revisions, and refuses all renewals once it is full: "+
		"start etcd with --auto-compaction-retention=1h, or with a shorter retention", s.maxRevisions), nil
}
