package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
)

func TestAReloadThatPeersWouldRefuseKeepsTheOldKeys(t *testing.T) {
	ca := testca.New("127.0.0.1", "n1.shop.internal")
	revoked := ca.Issue()
	cutOff := func(file string) error {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		return os.WriteFile(file, append(b, b[:len(b)/2]...), 0o600)
	}
	for want, change := range map[string]func(d testca.Dir, list string) error{
		"not for the address": func(d testca.Dir, _ string) error {
			return d.Show(ca.Issue(testca.For("127.0.0.9", "n1.shop.internal")))
		},
		"TLS.Allow": func(d testca.Dir, _ string) error {
			return d.Show(ca.Issue(testca.For("127.0.0.1", "n1.bank.internal")))
		},
		"it is revoked":       func(d testca.Dir, _ string) error { return d.Show(revoked) },
		"key.pem: only 1 of":  func(d testca.Dir, _ string) error { cert, _, _ := d.Files(); return cutOff(cert) },
		"ca.pem: only 1 of":   func(d testca.Dir, _ string) error { _, _, trusted := d.Files(); return cutOff(trusted) },
		"list.pem: only 1 of": func(_ testca.Dir, list string) error { return cutOff(list) },
	} {
		dir := testca.Dir(t.TempDir())
		list, first := filepath.Join(string(dir), "list.pem"), ca.Issue()
		require.NoError(t, dir.Trust(ca))
		require.NoError(t, dir.Show(first))
		require.NoError(t, os.WriteFile(list, ca.Revoke(revoked.Leaf), 0o600))
		keys, err := LoadKeys(dir.Files())
		require.NoError(t, err)
		require.NoError(t, keys.SetRevocationList(list))
		settings := keys.TLS("*.shop.internal")
		release, err := keys.RequireAddr("127.0.0.1:2551")
		require.NoError(t, err)

		require.NoError(t, change(dir, list))
		require.ErrorContains(t, keys.Reload(), want)
		shown, err := settings.Certificate()
		require.NoError(t, err)
		require.True(t, first.Leaf.Equal(shown.Leaf), want)
		release()
		require.Equal(t, want == "not for the address", keys.Reload() == nil, want)
	}
}

func TestRevocationAndExpiryCoverTheChain(t *testing.T) {
	end := time.Now().Add(time.Hour).Truncate(time.Second).UTC()
	root, dir := testca.New("127.0.0.1"), testca.Dir(t.TempDir())
	own, other := root.Intermediate(testca.Until(end)), root.Intermediate(testca.CommonName("other"))
	cert := own.Issue()
	cert.Certificate = append(cert.Certificate, own.Certificate().Raw)
	require.NoError(t, dir.Trust(root, other))
	require.NoError(t, dir.Show(cert))
	keys, err := LoadKeys(dir.Files())
	require.NoError(t, err)
	require.Equal(t, end, keys.Expires())

	check := func(shown ...*x509.Certificate) error {
		state := tls.ConnectionState{Version: tls.VersionTLS13, NegotiatedProtocol: alpn, PeerCertificates: shown}
		return keys.TLS().revalidate(state, x509.ExtKeyUsageClientAuth)
	}
	ofOwn, ofOther := own.Issue().Leaf, other.Issue().Leaf
	require.NoError(t, check(ofOwn, own.Certificate()))
	require.NoError(t, check(ofOther))

	list := filepath.Join(string(dir), "list.pem")
	require.NoError(t, os.WriteFile(list, append(own.Revoke(ofOwn), root.Revoke(other.Certificate())...), 0o600))
	require.NoError(t, keys.SetRevocationList(list))
	require.ErrorIs(t, check(ofOwn, own.Certificate()), ErrRevoked, "by the list of an intermediate")
	require.ErrorContains(t, check(ofOther), `"CN=other"`, "an intermediate that the peer doesn't show")
	require.NoError(t, check(cert.Leaf, own.Certificate()))
}

func TestABrokenFunctionOfTLSFailsOneHandshake(t *testing.T) {
	for want, bad := range map[string]func(){"panicked": func() { panic("broken") }, "Goexit": runtime.Goexit, "there is none": func() {}} {
		settings := &TLS{Certificate: func() (*tls.Certificate, error) { bad(); return nil, nil }}
		_, err := settings.server().GetConfigForClient(nil)
		require.ErrorContains(t, err, want)
	}
}

func TestRemovedTrustAppliesBesideUnusableFiles(t *testing.T) {
	old, next, stranger := testca.New("127.0.0.1"), testca.New("127.0.0.1"), testca.New("127.0.0.1")
	peer, banned := old.Issue().Leaf, next.Issue().Leaf
	write := func(file string, parts ...[]byte) error { return os.WriteFile(file, slices.Concat(parts...), 0o600) }
	for title, change := range map[string]func(d testca.Dir, list string) error{
		"authority beside its own list": func(d testca.Dir, _ string) error { return errors.Join(d.Show(next.Issue()), d.Trust(next)) },
		"authority of the node itself":  func(d testca.Dir, _ string) error { return d.Trust(next) },
		"authority beside a lost list":  func(d testca.Dir, list string) error { return errors.Join(os.Remove(list), d.Trust(next)) },
		"revocation beside a foreign certificate": func(d testca.Dir, list string) error {
			return errors.Join(d.Show(stranger.Issue()), write(list, old.Revoke(peer), next.Revoke(banned)))
		},
		"revocation beside damaged authorities": func(d testca.Dir, list string) error {
			_, _, trusted := d.Files()
			return errors.Join(write(trusted), write(list, old.Revoke(peer), next.Revoke(banned)))
		},
		"revocation behind a foreign list": func(_ testca.Dir, list string) error { return write(list, stranger.Revoke(), old.Revoke(peer)) },
		"revocation before a partial list": func(_ testca.Dir, list string) error { return write(list, old.Revoke(peer), next.Revoke()[:50]) },
	} {
		t.Run(title, func(t *testing.T) {
			dir := testca.Dir(t.TempDir())
			list := filepath.Join(string(dir), "list.pem")
			require.NoError(t, errors.Join(dir.Trust(old, next), dir.Show(old.Issue()), write(list, old.Revoke(), next.Revoke(banned))))
			keys, err := LoadKeys(dir.Files())
			require.NoError(t, err)
			require.NoError(t, keys.SetRevocationList(list))
			watch := keys.Watch()
			check := func(c *x509.Certificate) error {
				state := tls.ConnectionState{Version: tls.VersionTLS13, NegotiatedProtocol: alpn, PeerCertificates: []*x509.Certificate{c}}
				return keys.TLS().revalidate(state, x509.ExtKeyUsageClientAuth)
			}
			require.NoError(t, check(peer))

			require.NoError(t, change(dir, list))
			for _, first := range []bool{true, false} {
				loaded, err := watch.Check()
				require.Error(t, err)
				require.Equal(t, first, loaded, "connections are verified again once")
				require.Error(t, check(peer))
				require.ErrorIs(t, check(banned), ErrRevoked)
				require.NoError(t, check(next.Issue().Leaf))
			}
		})
	}
}
