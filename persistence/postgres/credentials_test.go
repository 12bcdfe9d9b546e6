package postgres_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence/postgres"
)

// selfSigned returns a certificate that serves the server and the client alike, and its key.
func selfSigned(t *testing.T, name string) (certificate, key []byte) {
	pair, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true,
	}
	certificate, err = x509.CreateCertificate(rand.Reader, template, template, pair.Public(), pair)
	require.NoError(t, err)
	key, err = x509.MarshalPKCS8PrivateKey(pair)
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
}

func TestPasswordsAndCertificatesCanBeRotated(t *testing.T) {
	t.Parallel()
	server := ownServer(t, pgtest.Options{})
	admin := server.URL("postgres")
	query(t, admin, "CREATE ROLE shop LOGIN SUPERUSER")
	rotate := func(password string) {
		query(t, admin, "ALTER ROLE shop PASSWORD '"+password+"'")
		certificate, key := selfSigned(t, password)
		for name, data := range map[string][]byte{
			"passwords": []byte("*:*:*:shop:" + password), "data/server.crt": certificate, "data/server.key": key,
			"data/postgresql.auto.conf": []byte("ssl = on\nssl_ca_file = 'server.crt'\n"),
			"data/pg_hba.conf":          []byte("host all postgres 127.0.0.1/32 trust\nhostssl all shop 127.0.0.1/32 md5 clientcert=verify-ca\n"),
		} {
			require.NoError(t, server.WriteFile(name, data))
		}
		require.NoError(t, server.Shutdown())
		require.NoError(t, server.Run())
	}
	rotate("before")
	files := fmt.Sprintf("sslmode=verify-full&passfile=%[1]s/passwords&sslrootcert=%[1]s/data/server.crt&sslcert=%[1]s/data/server.crt&sslkey=%[1]s/data/server.key", server.Dir())
	s := open(t, strings.NewReplacer("postgres@", "shop@", "sslmode=disable", files).Replace(admin), postgres.Config{})
	rotate("after")
	_, err := s.Claim(t.Context(), "x", owner)
	require.NoError(t, err)
}

func TestAnUnknownAuthorityIsExplained(t *testing.T) {
	server := ownServer(t, pgtest.Options{})
	certificate, key := selfSigned(t, "private")
	for name, data := range map[string][]byte{"server.crt": certificate, "server.key": key, "postgresql.auto.conf": []byte("ssl = on\n")} {
		require.NoError(t, server.WriteFile("data/"+name, data))
	}
	require.NoError(t, server.Shutdown())
	require.NoError(t, server.Run())
	url := strings.Replace(server.URL("postgres"), "sslmode=disable", "sslmode=verify-full", 1)
	_, err := postgres.Open(t.Context(), url, postgres.Config{})
	require.ErrorContains(t, err, "PGSSLROOTCERT")
	t.Setenv("PGSSLROOTCERT", server.Dir()+"/data/server.crt")
	open(t, url, postgres.Config{})
}
