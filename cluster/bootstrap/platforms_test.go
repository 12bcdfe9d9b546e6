package bootstrap_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/bootstrap"
)

// trust returns the configuration of a client that trusts only this server.
func trust(s *httptest.Server) *tls.Config {
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	return &tls.Config{RootCAs: roots}
}

// Two instances, as a Consul agent answers them. The first has no address of its own.
const instances = `[
	{"Node":{"ID":"40e4a748-2192-161a-0510-9bf59fe950b5","Node":"a","Address":"10.1.10.12","Datacenter":"dc1","TaggedAddresses":{"lan":"10.1.10.12"},"Meta":{}},
	 "Service":{"ID":"shop-1","Service":"shop","Tags":["primary"],"Address":"","Meta":null,"Port":8558,"Weights":{"Passing":1,"Warning":1},"EnableTagOverride":false},
	 "Checks":[{"Node":"a","CheckID":"service:shop-1","Name":"Service check","Status":"critical","ServiceID":"shop-1","ServiceName":"shop"}]},
	{"Node":{"Node":"b","Address":"10.1.10.13"},"Service":{"ID":"shop-2","Service":"shop","Address":"fd00::2","Port":8559},"Checks":[]}]`

func TestConsulListsInstancesHealthyOrNotAndReportsACLErrors(t *testing.T) {
	body, filtered := instances, ""
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Consul-Token") != "0c1b":
			http.Error(w, "ACL not found", http.StatusForbidden)
		case r.Method != http.MethodGet || r.URL.Path != "/v1/health/service/shop" || r.URL.RawQuery != "tag=primary":
			http.Error(w, "Invalid URL path", http.StatusNotFound)
		default:
			w.Header().Set("X-Consul-Results-Filtered-By-ACLs", filtered)
			_, _ = io.WriteString(w, body)
		}
	}))
	defer agent.Close()
	ctx, file := t.Context(), filepath.Join(t.TempDir(), "token")
	c := bootstrap.Consul{Service: "shop", Tag: "primary", API: agent.URL, TokenFile: file}
	_, err := c.ContactPoints(ctx)
	require.ErrorIs(t, err, fs.ErrNotExist)
	write(t, file, "old")
	_, err = c.ContactPoints(ctx)
	require.EqualError(t, err, "consul: "+agent.URL+": the API answers 403 Forbidden: ACL not found")
	write(t, file, "0c1b\n")
	found, err := c.ContactPoints(ctx)
	require.NoError(t, err)
	require.Equal(t, []string{"10.1.10.12:8558", "[fd00::2]:8559"}, found, "healthy or not")
	c.Port = 80
	found, err = c.ContactPoints(ctx)
	require.NoError(t, err)
	require.Equal(t, []string{"10.1.10.12:80", "[fd00::2]:80"}, found)

	body = `[]`
	found, err = c.ContactPoints(ctx)
	require.NoError(t, err)
	require.Empty(t, found)
	filtered = "true"
	_, err = c.ContactPoints(ctx)
	require.ErrorContains(t, err, "it needs service:read for it, and node:read")
	body, filtered, c.Port = `[{"Node":{"Address":"10.1.10.12"},"Service":{"Port":0}}]`, "", 0
	_, err = c.ContactPoints(ctx)
	require.ErrorContains(t, err, "without an address or a port")
	_, err = bootstrap.Consul{}.ContactPoints(ctx)
	require.ErrorContains(t, err, "Service is missing")
}

func TestConsulThatHidesInstancesIsNoEmptyList(t *testing.T) {
	var body, policy, leader string
	agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Consul-Default-ACL-Policy", policy)
		w.Header().Set("X-Consul-KnownLeader", leader)
		_, _ = io.WriteString(w, body)
	}))
	defer agent.Close()
	token := filepath.Join(t.TempDir(), "token")
	write(t, token, "0c1b")
	for _, c := range []struct{ title, body, policy, leader, token, want string }{
		{"no token", "[]", "deny", "true", "", "set TokenFile"},
		{"no leader", "[]", "allow", "false", "", "without a leader"},
		{"no ACLs", "[]", "allow", "true", "", ""},
		{"nothing is filtered", "[]", "deny", "true", token, ""},
		{"the agent has a default token", instances, "deny", "true", "", ""},
	} {
		body, policy, leader = c.body, c.policy, c.leader
		_, err := bootstrap.Consul{Service: "shop", API: agent.URL, TokenFile: c.token}.ContactPoints(t.Context())
		if c.want == "" {
			require.NoError(t, err, c.title)
		} else {
			require.ErrorContains(t, err, c.want, c.title)
		}
	}
}

func TestEtcdListsTheAddressesUnderItsPrefixAndRejectsInvalidOnes(t *testing.T) {
	value := "MTAuMC4wLjQ6ODU1OA==" // 10.0.0.4:8558
	member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || r.Method != http.MethodPost || r.URL.Path != "/v3/kv/range" || string(body) != `{"key":"c2hvcC8=","range_end":"c2hvcDA="}` {
			w.WriteHeader(http.StatusBadRequest)
		}
		_, _ = io.WriteString(w, `{"header":{"cluster_id":"324952591200643719","member_id":"3319814642761637952","revision":"2","raft_term":"2"},
			"kvs":[{"key":"c2hvcC9h","create_revision":"2","mod_revision":"2","version":"1","value":"`+value+`"}],"count":"1"}`)
	}))
	defer member.Close()
	e := &bootstrap.Etcd{Prefix: "shop/", Endpoints: []string{member.URL}, TLS: trust(member)}
	found, err := e.ContactPoints(t.Context())
	require.NoError(t, err)
	require.Equal(t, []string{"10.0.0.4:8558"}, found)
	value = "aGVsbG8="
	_, err = e.ContactPoints(t.Context())
	require.ErrorContains(t, err, `etcd: key shop/a: address "hello": want host:port`)
	_, err = new(bootstrap.Etcd).ContactPoints(t.Context())
	require.ErrorContains(t, err, "Prefix is missing")
	_, err = (&bootstrap.Etcd{Prefix: "shop/", User: "ann"}).ContactPoints(t.Context())
	require.ErrorContains(t, err, "a file with the password")
}

func TestEtcdStaysSignedIn(t *testing.T) {
	signedIn := 0
	member := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v3/auth/authenticate":
			signedIn++
			_, _ = io.WriteString(w, `{"token":"FqgyYvOlKReYvYPC.17"}`)
		case r.Header.Get("Authorization") != "FqgyYvOlKReYvYPC.17":
			w.WriteHeader(http.StatusBadRequest)
		default:
			_, _ = io.WriteString(w, `{}`)
		}
	}))
	defer member.Close()
	file := filepath.Join(t.TempDir(), "password")
	write(t, file, "secret")
	e := &bootstrap.Etcd{Prefix: "shop/", Endpoints: []string{member.URL}, User: "ann", PasswordFile: file}
	for range 3 {
		_, err := e.ContactPoints(t.Context())
		require.NoError(t, err)
	}
	require.Equal(t, 1, signedIn)
}

func TestFailuresOfPlatformsAreReported(t *testing.T) {
	var handler http.HandlerFunc
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler(w, r) }))
	defer server.Close()
	for name, d := range map[string]bootstrap.Discovery{
		"kubernetes": bootstrap.Kubernetes{Selector: "app=shop", API: server.URL, Account: mount(t, server)},
		"consul":     bootstrap.Consul{Service: "shop", API: server.URL, TLS: trust(server)},
		"etcd":       &bootstrap.Etcd{Prefix: "shop/", Endpoints: []string{server.URL}, TLS: trust(server)},
	} {
		t.Run(name, func(t *testing.T) {
			handler = func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `<html>`) }
			_, err := d.ContactPoints(t.Context())
			require.ErrorContains(t, err, name+": ")
			require.ErrorContains(t, err, server.URL+": the answer can't be read: invalid character")
			handler = func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Retry-After", "60") // too long to wait for
				w.WriteHeader(http.StatusBadGateway)
			}
			_, err = d.ContactPoints(t.Context())
			require.ErrorContains(t, err, "the API answers 502 Bad Gateway")

			ctx, cancel := context.WithCancelCause(t.Context())
			handler = func(_ http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body) // the server notices a disconnect only after it has read the body
				cancel(errors.New("too late"))
				<-r.Context().Done()
			}
			_, err = d.ContactPoints(ctx)
			require.ErrorContains(t, err, server.URL+": too late")
		})
	}
}
