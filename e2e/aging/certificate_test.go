package aging

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/testing/ports"
	"github.com/troupe-go/troupe/internal/testing/testca"
)

func TestANodeOutlivesItsCertificateAuthority(t *testing.T) {
	size(t, 0, 0)
	first, second := testca.New("127.0.0.1"), testca.New("127.0.0.1")
	dir := testca.Dir(t.TempDir())
	use := func(authority *testca.Authority) {
		require.NoError(t, dir.Show(authority.Issue()))
		require.NoError(t, dir.Trust(authority))
	}
	use(first)
	certificate, key, authorities := dir.Files()
	address, file := ports.ForTest(t), filepath.Join(t.TempDir(), "park.yaml")
	settings := fmt.Sprintf("management: {listen: %q, tls: {certificate: %q, key: %q, authorities: %q, clientCertificates: true}}",
		address, certificate, key, authorities)
	require.NoError(t, os.WriteFile(file, []byte(settings), 0o600))
	options := troupe.Options{Args: []string{"-config", file, "-listen", "127.0.0.1:0", "-log", "error"}}
	n, err := troupe.Start(context.Background(), "park", options, func(*troupe.Node) error { return nil })
	require.NoError(t, err)
	defer func() { assert.NoError(t, n.Stop(context.Background())) }()

	probe := func(server, client *testca.Authority) error {
		cfg := &tls.Config{RootCAs: server.Pool(), Certificates: []tls.Certificate{*client.Issue()}}
		response, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}).Get("https://" + address + "/alive")
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	require.NoError(t, probe(first, first))
	use(second)
	require.NoError(t, probe(second, second))
	require.Error(t, probe(second, first), "the former authority must no longer be trusted")
}
