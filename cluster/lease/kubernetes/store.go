package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

// Config configures a [Store]. In a pod, the zero value suffices.
type Config struct {
	// Namespace is the namespace of the leases. Default: the namespace of this pod.
	Namespace string
	// Prefix is the name prefix of the Lease objects. Default "troupe-". It must begin
	// with a lower-case letter or a digit, and may have dashes, too.
	Prefix string
	// API is the address of the Kubernetes API. Default: the one that Kubernetes sets in each
	// container, in KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT.
	API string
	// Account is the folder with the files token, ca.crt and namespace of the service
	// account. They are read for each request, because tokens expire. Default: where
	// Kubernetes mounts them.
	Account string

	transport http.RoundTripper // replaces the network in tests; otherwise nil
}

// Store is a [lease.Store] in the Kubernetes API. Create one with [New].
type Store struct {
	api    *platform.Kubernetes
	prefix string

	mu    sync.Mutex
	known map[string]object // Lease objects as last read or written, by lease name
}

// New returns a store that is configured by cfg. It returns an error if the files of the service
// account are missing. It doesn't contact the API yet.
func New(cfg Config) (*Store, error) {
	s := &Store{
		api:    &platform.Kubernetes{API: cfg.API, Account: cfg.Account, Namespace: cfg.Namespace, Transport: cfg.transport},
		prefix: cmp.Or(cfg.Prefix, "troupe-"), known: map[string]object{},
	}
	if !validPrefix(s.prefix) {
		return nil, fmt.Errorf("kubernetes leases: Prefix %q: want up to %d lower-case letters, digits and dashes, and no dash first", s.prefix, maxPrefix)
	}
	if err := s.api.Check(); err != nil {
		return nil, fmt.Errorf("kubernetes leases: %w", err)
	}
	return s, nil
}

// Close closes idle connections. The store can still be used.
func (s *Store) Close() { s.api.Close() }

const group = "apis/coordination.k8s.io/v1"

// Get implements [lease.Store].
func (s *Store) Get(ctx context.Context, name string) (lease.Record, error) {
	if err := errors.Join(lease.ValidName(name), ctx.Err()); err != nil {
		return lease.Record{}, err
	}
	found, err := s.read(ctx, name)
	if err != nil {
		return lease.Record{}, fmt.Errorf("kubernetes lease %s: %w", name, err)
	}
	return found.record, nil
}

// Swap implements [lease.Store].
func (s *Store) Swap(ctx context.Context, name string, old, next lease.Record) error {
	if err := errors.Join(lease.ValidName(name), ctx.Err()); err != nil {
		return err
	}
	if next.Version != old.Version+1 {
		return fmt.Errorf("lease %s: version %d after %d", name, next.Version, old.Version)
	}
	err := s.swap(ctx, name, old.Version, next)
	if err != nil && !errors.Is(err, lease.ErrChanged) {
		return fmt.Errorf("kubernetes lease %s: %w", name, err)
	}
	return err
}

// writeTries limits the attempts of one Swap. A write is retried if it conflicts with a change that
// doesn't affect the lease record, such as a new label on the object.
const writeTries = 10

func (s *Store) swap(ctx context.Context, name string, version uint64, next lease.Record) error {
	if version == 0 {
		return s.create(ctx, name, next)
	}
	for range writeTries {
		at, err := s.at(ctx, name, version)
		if err != nil {
			return err
		}
		changed, err := at.with(next)
		if err != nil {
			return err
		}
		err = s.write(ctx, http.MethodPut, "leases/"+changed.Metadata.Name, name, changed)
		if !platform.Refused(err, http.StatusConflict, http.StatusNotFound) {
			return err
		}
		s.forget(name) // the cached object is out of date
	}
	return errors.New("the object changes faster than it can be written")
}

func (s *Store) create(ctx context.Context, name string, first lease.Record) error {
	made, err := newObject(s.objectName(name)).with(first)
	if err != nil {
		return err
	}
	err = s.write(ctx, http.MethodPost, "leases", name, made)
	if platform.Refused(err, http.StatusConflict) {
		return lease.ErrChanged // the Lease object already exists
	}
	return err
}

// at returns the Kubernetes object of the named lease, from the cache if possible. It returns
// [lease.ErrChanged] if the object doesn't exist or its record doesn't have the given version.
func (s *Store) at(ctx context.Context, name string, version uint64) (object, error) {
	s.mu.Lock()
	found := s.known[name]
	s.mu.Unlock()
	if found.record.Version == version {
		return found, nil
	}
	found, err := s.read(ctx, name)
	if err == nil && found.record.Version != version {
		err = lease.ErrChanged
	}
	return found, err
}

// read returns the object of a lease, or the zero object if there is none.
func (s *Store) read(ctx context.Context, name string) (object, error) {
	var found object
	err := s.api.Do(ctx, http.MethodGet, group, "leases/"+s.objectName(name), nil, &found)
	if platform.Refused(err, http.StatusNotFound) {
		s.forget(name)
		return object{}, nil
	}
	if err != nil {
		return object{}, err
	}
	return found, s.remember(name, &found)
}

func (s *Store) write(ctx context.Context, method, path, name string, changed object) error {
	var written object
	err := s.api.Do(ctx, method, group, path, changed, &written)
	switch {
	case err == nil:
		return s.remember(name, &written)
	case !errors.Is(err, platform.ErrUncertain) || !platform.Refused(err, http.StatusConflict):
		return err
	}
	// A retry may conflict with its own first attempt.
	found, readErr := s.read(ctx, name)
	switch {
	case readErr != nil:
		return fmt.Errorf("%w: %w", platform.ErrUncertain, readErr)
	case found.record == changed.record:
		return nil
	case found.record.Version > changed.record.Version:
		return fmt.Errorf("the lease has changed more than once, and %w", platform.ErrUncertain)
	}
	return err
}

// remember keeps an object that the API has returned, so that the next write needn't read it
// again.
func (s *Store) remember(name string, o *object) error {
	if err := o.parse(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known[name] = *o
	return nil
}

func (s *Store) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.known, name)
}
