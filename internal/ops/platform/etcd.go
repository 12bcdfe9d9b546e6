package platform

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/ops/etcdtoken"
)

// Etcd is a client of an etcd cluster, version 3.4 or later, through the JSON gateway of its
// members. It is safe for concurrent use.
type Etcd struct {
	user    string
	tokens  *etcdtoken.Keeper
	members []*Client
	first   atomic.Uint32 // index of the etcd member to try first; advances on failure
}

// NewEtcd returns a client for the etcd members at endpoints, or at "http://127.0.0.1:2379" if
// endpoints is empty. Unless user is empty, the client signs in as user, with the password in
// passwordFile.
func NewEtcd(endpoints []string, transport http.RoundTripper, user, passwordFile string) (*Etcd, error) {
	if (user == "") != (passwordFile == "") {
		return nil, errors.New("give both a user and a file with the password, or neither")
	}
	if len(endpoints) == 0 {
		endpoints = []string{"http://127.0.0.1:2379"}
	}
	e := &Etcd{user: user, tokens: etcdtoken.New(user, passwordFile)}
	for _, endpoint := range endpoints {
		member, err := NewClient(endpoint, transport)
		if err != nil {
			return nil, err
		}
		e.members = append(e.members, member)
	}
	return e, nil
}

// Close closes idle connections. The client can still be used.
func (e *Etcd) Close() {
	for _, m := range e.members {
		m.Close()
	}
}

// Pair is a key with its value.
type Pair struct {
	Key     []byte `json:"key"`
	Value   []byte `json:"value"`
	Version uint64 `json:"version,string"` // how often the key was written since it was created
}

type rangeBody struct {
	Key      []byte `json:"key"`
	End      []byte `json:"range_end,omitempty"`
	Revision int64  `json:"revision,omitempty,string"` // etcd revision to read at; 0 for the latest
}

// Get returns the value and version of key. If the key doesn't exist, the version is 0.
func (e *Etcd) Get(ctx context.Context, key string) (Pair, error) {
	found, err := e.find(ctx, rangeBody{Key: []byte(key)})
	if err != nil || len(found) == 0 {
		return Pair{}, err
	}
	return found[0], nil
}

// List returns all keys that begin with prefix, which must not be empty.
func (e *Etcd) List(ctx context.Context, prefix string) ([]Pair, error) {
	return e.find(ctx, rangeBody{Key: []byte(prefix), End: after(prefix)})
}

// after returns the exclusive end of the range of keys that begin with prefix. If the range has no
// end, it returns {0}, which is etcd's notation for that.
func after(prefix string) []byte {
	end := []byte(prefix)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] < 0xff {
			end[i]++
			return end[:i+1]
		}
	}
	return []byte{0}
}

func (e *Etcd) find(ctx context.Context, body rangeBody) ([]Pair, error) {
	var answer struct {
		Pairs []Pair `json:"kvs"`
	}
	err := e.do(ctx, &etcdCall{path: "/v3/kv/range", body: body, answer: &answer})
	return answer.Pairs, err
}

// swapBody is a transaction that compares one version and then writes one key.
type (
	swapBody struct {
		Compare [1]compareBody `json:"compare"`
		Success [1]successBody `json:"success"`
	}
	compareBody struct {
		Key     []byte `json:"key"`
		Target  string `json:"target"`
		Result  string `json:"result"`
		Version uint64 `json:"version,string"`
	}
	successBody struct {
		Put putBody `json:"request_put"`
	}
	putBody struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value"`
		Lease string `json:"lease,omitempty"`
	}
)

// Swap writes value to key if the key has the given version, and reports whether it wrote. Version
// 0 means that the key must not exist.
func (e *Etcd) Swap(ctx context.Context, key string, version uint64, value []byte) (bool, error) {
	body := swapBody{
		Compare: [1]compareBody{{Key: []byte(key), Target: "VERSION", Result: "EQUAL", Version: version}},
		Success: [1]successBody{{putBody{Key: []byte(key), Value: value}}},
	}
	var answer struct {
		Succeeded bool `json:"succeeded"`
	}
	call := &etcdCall{path: "/v3/kv/txn", body: body, answer: &answer, waitForSlow: true}
	if err := e.do(ctx, call); err != nil || answer.Succeeded || !call.uncertain {
		return err == nil && answer.Succeeded, err
	}
	// The comparison may have failed because an earlier attempt has written the key.
	found, err := e.Get(ctx, key)
	switch {
	case err != nil:
		return false, fmt.Errorf("%w: %w", ErrUncertain, err)
	case found.Version > version+1:
		return false, fmt.Errorf("the key has changed more than once, and %w", ErrUncertain)
	}
	return found.Version == version+1 && bytes.Equal(found.Value, value), nil
}

// Retains reports whether etcd's history reaches back by the given number of revisions, which means
// that it hasn't been compacted since then. The user needs only permission to read key.
func (e *Etcd) Retains(ctx context.Context, key string, revisions int64) (bool, error) {
	var answer struct {
		Header struct {
			Revision int64 `json:"revision,string"`
		} `json:"header"`
	}
	err := e.do(ctx, &etcdCall{path: "/v3/kv/range", body: rangeBody{Key: []byte(key)}, answer: &answer})
	if err != nil || answer.Header.Revision <= revisions {
		return false, err
	}
	_, err = e.find(ctx, rangeBody{Key: []byte(key), Revision: answer.Header.Revision - revisions})
	if refusalContains(err, "has been compacted") {
		return false, nil
	}
	return err == nil, err
}

// Put writes a key that expires after ttl, unless it is written again before then. ttl is rounded
// to seconds.
func (e *Etcd) Put(ctx context.Context, key string, value []byte, ttl time.Duration) error {
	var lease struct{ ID string }
	grant := map[string]string{"TTL": fmt.Sprintf("%.0f", ttl.Seconds())}
	if err := e.do(ctx, &etcdCall{path: "/v3/lease/grant", body: grant, answer: &lease}); err != nil {
		return err
	}
	if lease.ID == "" {
		return errors.New("etcd hasn't granted a lease, without which the key would never expire")
	}
	return e.do(ctx, &etcdCall{path: "/v3/kv/put", body: putBody{[]byte(key), value, lease.ID}, answer: &struct{}{}})
}

// Delete removes key. It succeeds even if the key doesn't exist.
func (e *Etcd) Delete(ctx context.Context, key string) error {
	return e.do(ctx, &etcdCall{path: "/v3/kv/deleterange", body: rangeBody{Key: []byte(key)}, answer: &struct{}{}})
}
