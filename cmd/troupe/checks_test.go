package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// troubledNode answers the requests of each check with a problem. Only one of its two hosts of
// shards answers, and a persistence id has a line break, which "-o name" can't print.
func troubledNode(w http.ResponseWriter, r *http.Request) {
	body, ok := map[string]string{
		"/cluster/members":             `{"selfNode":"a:1","members":[{"node":"a:1","status":"Up"}],"unreachable":[{"node":"b:1"}]}`,
		"/api/v1/health":               `{"alive":{"ok":true},"ready":{"ok":false}}`,
		"/api/v1/doctor":               `{"findings":[{"rule":"not-ready"}]}`,
		"/api/v1/persistence-problems": `{"problems":[{"id":"cart/a\nb","kind":"gap"}]}`,
		"/api/v1/shards/cart":          `{"nodes":[{"node":"a:1","shards":[1]},{"node":"b:1","shards":[2]}]}`,
		"/api/v1/remembered/cart":      `{"node":"a:1","missing":{"total":1,"ids":["ada"]}}`,
	}[r.URL.Path]
	if !ok || r.FormValue("node") == "b:1" {
		w.WriteHeader(http.StatusBadGateway)
	}
	_, _ = io.WriteString(w, body)
}

func TestAFailedCheckExitsWith3InEveryFormat(t *testing.T) {
	node := handlers{"10.0.0.1:8558": http.HandlerFunc(troubledNode)}
	arguments := map[string]string{"cluster wait": "2 -within 1ns", "shard verify": "cart"}
	checks := 0
	for _, c := range commands() {
		if !strings.Contains(c.about, "exits with 3") || c.name == "vet" { // vet needs a Go module, and has its own test
			continue
		}
		checks++
		for _, format := range []string{"", "-json", "-o wide", "-o json", "-o yaml", "-o name"} {
			line := strings.Join([]string{"troupe", c.name, arguments[c.name], format}, " ")
			require.Regexp(t, "\nexit status 3\n$", enter(node, line), line)
		}
	}
	require.GreaterOrEqual(t, checks, 6)
}
