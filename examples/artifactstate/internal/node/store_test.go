package node

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheNameOfDataHasNoPassword(t *testing.T) {
	for data, want := range map[string]string{
		"what?@.db":                                        "what?@.db",
		"postgres://ada:secret@db/app":                     "postgres://db/app",
		"postgres://db/app?password=secret":                "postgres://db/app",
		"postgres://db/app?password=se@cret":               "postgres://…",
		"cassandra://ada:se?cret@a/app":                    "cassandra://…",
		"cassandra://ada:se@c/ret@a:9042,b/app":            "cassandra://a:9042,b/app",
		"cassandra://ada:secret@a:1,b:2/app?replication=3": "cassandra://a:1,b:2/app",
	} {
		require.Equal(t, want, DataName(data), data)
	}
}
