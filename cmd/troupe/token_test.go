package main

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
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
