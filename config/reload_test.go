package config

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

// securePort is an HTTPS server that requires client certificates, with settings from a file.
type securePort struct {
	url string
	own *testca.Authority // issuer of the server's certificate

	mu  sync.Mutex
	log strings.Builder
}

func (p *securePort) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.log.Write(line)
}

func (p *securePort) logged(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(p.log.String(), text)
}

// serveFrom starts a server with the files in dir. Like a node, it gives the server a copy of the
// settings, which adjust may change.
func serveFrom(t *testing.T, dir testca.Dir, own *testca.Authority, adjust func(*tls.Config)) *securePort {
	certificate, key, authorities := dir.Files()
	var c Config
	require.NoError(t, Load(write(t, "shop.yaml", fmt.Sprintf(
		"management: {tls: {certificate: %s, key: %s, authorities: %s, clientCertificates: true}}", certificate, key, authorities)), &c))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	p := &securePort{url: "https://" + l.Addr().String(), own: own}
	server := &http.Server{TLSConfig: c.Management.TLS.Clone(), ErrorLog: log.New(p, "", 0)}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s chains=%d resumed=%t", r.Proto, len(r.TLS.VerifiedChains), r.TLS.DidResume)
	})
	adjust(server.TLSConfig)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ServeTLS(l, "", "") })
	t.Cleanup(func() {
		require.NoError(t, server.Close())
		serving.Wait()
	})
	return p
}

// client returns a function that sends a request on a new connection, with a certificate from ca.
// It returns the server's answer, or "refused". The client resumes its TLS sessions.
func (p *securePort) client(ca *testca.Authority, version uint16) func() string {
	cert := ca.Issue()
	config := &tls.Config{
		RootCAs: p.own.Pool(), MaxVersion: version, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil },
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true, DisableKeepAlives: true}}
	return func() string {
		response, err := client.Get(p.url)
		if err != nil {
			return "refused"
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
}

const admitted, resumed = "HTTP/2.0 chains=1 resumed=false", "HTTP/2.0 chains=1 resumed=true"

func TestAServerFollowsItsFileOfAuthorities(t *testing.T) {
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		first, second, dir := testca.New("127.0.0.1"), testca.New("127.0.0.1"), testca.Dir(t.TempDir())
		require.NoError(t, errors.Join(dir.Trust(first), dir.Show(first.Issue())))
		port := serveFrom(t, dir, first, func(*tls.Config) {})
		old, next := port.client(first, version), port.client(second, version)
		require.Equal(t, []string{admitted, resumed, "refused"}, []string{old(), old(), next()})

		require.NoError(t, dir.Trust(first, second))
		require.Equal(t, []string{resumed, admitted}, []string{old(), next()})

		require.NoError(t, dir.Trust(second))
		require.Equal(t, []string{"refused", resumed}, []string{old(), next()}, "a session ticket doesn't outlast its authority")
	}
}

func TestNewAuthoritiesKeepTheOtherSettingsOfTheServer(t *testing.T) {
	first, second, dir := testca.New("127.0.0.1"), testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, errors.Join(dir.Trust(first), dir.Show(first.Issue())))
	strict := serveFrom(t, dir, first, func(c *tls.Config) { c.MinVersion = tls.VersionTLS13 })
	ownPool := serveFrom(t, dir, first, func(c *tls.Config) { c.ClientCAs = first.Pool() })
	partner := testca.New("127.0.0.1")
	extended := serveFrom(t, dir, first, func(c *tls.Config) { c.ClientCAs.AddCert(partner.Certificate()) })
	require.NoError(t, dir.Trust(second))
	require.Equal(t, admitted, extended.client(partner, tls.VersionTLS13)())
	require.Equal(t, admitted, strict.client(second, tls.VersionTLS13)())
	require.Equal(t, "refused", strict.client(second, tls.VersionTLS12)())
	require.Equal(t, admitted, ownPool.client(first, tls.VersionTLS13)())
	require.Equal(t, "refused", ownPool.client(second, tls.VersionTLS13)())
}

// Kubernetes updates a mounted Secret by replacing the link to the folder with its files.
func TestAServerFollowsAReplacedLink(t *testing.T) {
	first, second := testca.New("127.0.0.1"), testca.New("127.0.0.1")
	link := filepath.Join(t.TempDir(), "..data")
	mount := func(ca *testca.Authority) {
		dir := testca.Dir(t.TempDir())
		require.NoError(t, errors.Join(dir.Trust(ca), dir.Show(ca.Issue())))
		if err := errors.Join(os.Symlink(string(dir), link+"_tmp"), os.Rename(link+"_tmp", link)); err != nil {
			t.Skip("this system can't replace a symbolic link:", err)
		}
	}
	mount(first)
	port := serveFrom(t, testca.Dir(link), second, func(*tls.Config) {})
	mount(second)
	require.Equal(t, admitted, port.client(second, tls.VersionTLS13)())
	require.Equal(t, "refused", port.client(first, tls.VersionTLS13)())
}

func TestAnUnusableFileIsLoggedOnceAndItsLastContentStays(t *testing.T) {
	first, second, dir := testca.New("127.0.0.1"), testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	require.NoError(t, errors.Join(dir.Trust(first), dir.Show(first.Issue())))
	port := serveFrom(t, dir, first, func(*tls.Config) {})
	_, key, authorities := dir.Files()
	require.NoError(t, dir.Trust(first, second))
	both, err := os.ReadFile(authorities)
	require.NoError(t, err)
	require.Equal(t, admitted, port.client(second, tls.VersionTLS13)())

	for _, c := range []struct {
		damage func() error
		want   string
	}{
		{func() error { return os.WriteFile(authorities, both[:len(both)-100], 0o600) }, "only 1 of its 2 PEM blocks"},
		{func() error { return os.WriteFile(authorities, nil, 0o600) }, authorities + " has no certificate"},
		{func() error { return os.Remove(authorities) }, "open " + authorities},
		{func() error { return os.WriteFile(key, nil, 0o600) }, "load certificate"},
	} {
		require.NoError(t, c.damage())
		for range 2 {
			require.Equal(t, admitted, port.client(second, tls.VersionTLS13)(), c.want)
		}
		require.Equal(t, 1, port.logged(c.want), c.want)
	}
	require.NoError(t, dir.Trust(first))
	require.Equal(t, "refused", port.client(second, tls.VersionTLS13)(), "the broken key doesn't hold back the authorities")
}
