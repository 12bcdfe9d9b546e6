package main

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/internal/testing/textfile"
	"github.com/troupe-go/troupe/testkit"
)

func TestTheTokenCrossesANetworkUnencryptedOnlyOnRequest(t *testing.T) {
	var received string
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		received += r.Header.Get("Authorization")
		if r.URL.Path != "/alive" && r.URL.Path != "/ready" {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	h := handlers{"n1.test:8558": node, "localhost:8558": node, "127.0.0.2:8558": node, "[::1]:8558": node}
	for address, sends := range map[string]bool{
		"n1.test:8558": false, "http://n1.test:8558": true, "https://n1.test:8558": true,
		":8558": true, "localhost:8558": true, "127.0.0.2:8558": true, "[::1]:8558": true,
	} {
		for _, command := range []string{"cluster members", "health", "cluster events"} {
			received = ""
			printed := enter(h, "troupe -node "+address+" "+command)
			require.Equal(t, sends, received != "", "%s %s", address, command)
			if !sends {
				require.Contains(t, printed, "n1.test:8558 wants the token, which would cross the network unencrypted: use https://")
			}
		}
	}
	received = ""
	require.Contains(t, enter(h, "troupe -node ops:password@n1.test:8558 health"), "-node contains a password")
	require.Empty(t, received)
}

func TestTheTokenAndTheCertificateAreReadInEachEncoding(t *testing.T) {
	dir := testca.Dir(t.TempDir())
	require.NoError(t, dir.Show(testca.New().Issue()))
	cert, key, _ := dir.Files()
	flags := options{node: "https://shop.example", timeout: 1, certificate: cert, tokenFile: filepath.Join(t.TempDir(), "token")}
	require.NoError(t, os.WriteFile(cert, slices.Concat(testkit.Must(os.ReadFile(cert)), testkit.Must(os.ReadFile(key))), 0o600))
	require.NoError(t, os.WriteFile(flags.tokenFile, []byte("from the file\n"), 0o600))
	textfile.InEachEncoding(t, func(t *testing.T) {
		c, err := newCall(shell{}, flags)
		require.NoError(t, err)
		require.Equal(t, "from the file", c.token)
	}, cert, flags.tokenFile)
}

func TestTheCertificateAndItsKeyMayBeJoinedFiles(t *testing.T) {
	issued, dir := testca.New().Issue(), testca.Dir(t.TempDir())
	require.NoError(t, dir.Show(issued))
	cert, key, _ := dir.Files()
	textfile.Join(t, cert, cert, key)
	pair, err := readKeyPair(cert)
	require.NoError(t, err)
	require.Equal(t, issued.Certificate, pair.Certificate)
}

func TestACertificateFileWithADamagedBlockIsRefused(t *testing.T) {
	dir := testca.Dir(t.TempDir())
	require.NoError(t, dir.Show(testca.New().Issue()))
	cert, key, _ := dir.Files()
	intermediate := filepath.Join(t.TempDir(), "intermediate")
	require.NoError(t, os.WriteFile(intermediate, []byte("-----BEGIN CERTIFICATE-----\nMIIB"), 0o600))
	textfile.Join(t, cert, cert, key, intermediate)
	_, err := readKeyPair(cert)
	require.ErrorContains(t, err, "only 2 of its 3 PEM blocks")
}
