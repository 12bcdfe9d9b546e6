package bank_test

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var flagReject = flag.Bool("reject", false, "run the test of a first seed behind a rejecting firewall; it needs root, nft and ip")

// seedHosts exist only in the test's network namespace.
var seedHosts = []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}

const adminToken = "the-management-token-of-the-nodes-in-this-test"

// runSeed runs a service with default settings, and prints the stamp of the cluster in which it is Up.
func runSeed(host, admin, database string) error {
	s := &troupe.Settings{}
	s.Cluster.Listen, s.Management.Listen, s.HTTP.Listen, s.Store.URL = host+":2551", admin, troupe.None, database
	s.Management.Token = adminToken
	secret, err := remote.NewSecret([]byte("the shared secret of the three nodes in this test"))
	if err != nil {
		return err
	}
	s.Cluster.Remote.Secrets = []remote.Secret{secret}
	for _, seed := range seedHosts {
		s.Cluster.Seeds = append(s.Cluster.Seeds, seed+":2551")
	}
	options := troupe.Options{Loaded: true, Settings: s, Drivers: []persistence.Driver{postgres.Driver{}}}
	return troupe.Run(context.Background(), "bank", options, func(n *troupe.Node) error {
		n.Cluster().OnMemberUp(func() { fmt.Println("up in cluster", n.Cluster().State().Created) })
		return nil
	})
}

func TestARejectedFirstSeedFormsNoSecondCluster(t *testing.T) {
	if !*flagReject {
		t.Skip("needs -reject")
	}
	if !drill.InPrivateNetwork() {
		if err := rerunInPrivateNetwork(t); err != nil {
			t.Skip("needs PostgreSQL, nft and a network namespace: ", err)
		}
		return
	}
	const up, answered = "up in cluster", "a running cluster has answered"
	for _, host := range seedHosts {
		out, err := exec.Command("ip", "address", "add", host+"/32", "dev", "lo").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	database := pgtest.Database(t)
	kit := multinode.New(t, multinode.Config{})
	admin := kit.FreeAddr()
	first := kit.Start("first", multinode.Self(programSeed, seedHosts[0], admin, database))
	stamp := first.Line(up)
	var others []*multinode.Process
	for _, host := range seedHosts[1:] {
		p := kit.Start(host, multinode.Self(programSeed, host, troupe.None, database))
		require.Equal(t, stamp, p.Line(up))
		others = append(others, p)
	}

	// Rejecting new connections to the cluster's port isolates a restarted node in both directions,
	// while the other two keep the connections that they have.
	first.Kill()
	drill.NFT(t, `
		add table ip drill
		add chain ip drill input { type filter hook input priority 0; }
		add rule ip drill input tcp dport 2551 tcp flags & (syn | ack) == syn reject with tcp reset
	`)
	first = kit.Start("restarted", multinode.Self(programSeed, seedHosts[0], admin, database))
	first.ErrLine(answered)
	time.Sleep(25 * time.Second) // longer than any wait for an answer
	require.NotContains(t, first.Output(), up)
	require.Contains(t, findings(t, admin), answered)

	drill.NFT(t, "delete table ip drill\n")
	require.Equal(t, stamp, first.Line(up))
	drill.Until(t, time.Minute, "the doctor no longer reports the wait", func() error {
		text := findings(t, admin)
		return drill.Unless(!strings.Contains(text, answered), text)
	})
	for _, p := range others {
		require.False(t, drill.IsClosed(p.Done()), "%s has stopped", p.Name())
	}
}

// findings returns the doctor's report of the node with the given management address.
func findings(t *testing.T, admin string) string {
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+admin+"/api/v1/doctor", nil)
	require.NoError(t, err)
	request.Header.Set("Authorization", "Bearer "+adminToken)
	response, err := client.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, response.StatusCode, "%s", body)
	return string(body)
}
