package postgres_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
)

func TestNoErrorShowsAPartOfThePassword(t *testing.T) {
	for url, want := range map[string]string{
		"postgres://app:a@Hidden@127.0.0.1:1/db":                          "%40",
		"postgres://app:a@127.0.0.1:1/Hidden@db/shop":                     "%40",
		"postgres://127.0.0.1:1/Hidden@db/shop":                           "%2F",
		"postgres://a..pp:1/Hidden":                                       "user:password@host", // no valid name, so no resolver is asked
		"postgres://app:a/Hidden@127.0.0.1:1/db":                          "invalid port",
		"postgres://app:Hidden%zz@127.0.0.1:1/db":                         "failed to parse as URL",
		"postgres://127.0.0.1:1/db?password=a&Hidden":                     "failed to parse as URL",
		"postgres://127.0.0.1:1/db&password=Hidden":                       "check the connection string",
		"host=127.0.0.1 port=1 password=a Hidden":                         "single quotes",
		"host=127.0.0.1 port=1 password='Hidden":                          "single quotes",
		"host=127.0.0.1 port=1 user= password=Hidden":                     "single quotes",
		"host=127.0.0.1 port=x password = Hidden":                         "invalid port",
		"host=127.0.0.1 target_session_attrs= password=Hidden":            "target_session_attrs",
		"host=127.0.0.1 password=Hidden sslmode=verify-ca sslrootcert=no": "open no:",
		"postgres://app:Hidden@127.0.0.1:1/db":                            "127.0.0.1:1",
	} {
		_, err := postgres.Open(t.Context(), url, postgres.Config{})
		require.ErrorContains(t, err, want, url)
		require.NotContains(t, err.Error(), "Hidden", url)
	}
	_, err := postgres.Driver{}.OpenDB(persistence.Location{URL: "host=127.0.0.1 password=a Hidden"})
	require.ErrorIs(t, err, persistence.ErrInvalid)
	require.NotContains(t, err.Error(), "Hidden")
}
