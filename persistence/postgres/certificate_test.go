package postgres_test

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/internal/testing/testca"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestClientTLSHasTheCurrentCertificateOfTheURL(t *testing.T) {
	t.Parallel()
	database, err := url.Parse(pgtest.Database(t))
	require.NoError(t, err)
	authority, dir := testca.New(), testca.Dir(t.TempDir())
	require.NoError(t, dir.Show(authority.Issue()))
	cert, key, _ := dir.Files()
	query := database.Query()
	query.Set("sslcert", cert)
	query.Set("sslkey", key)
	database.RawQuery = query.Encode()
	config := open(t, database.String(), postgres.Config{}).ClientTLS()

	renewed := authority.Issue()
	require.NoError(t, dir.Show(renewed))
	got, err := config.GetClientCertificate(nil)
	require.NoError(t, err)
	require.Equal(t, renewed.Certificate, got.Certificate)
}
