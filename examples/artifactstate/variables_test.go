package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/node"
	"github.com/troupe-go/troupe/examples/internal/launch"
)

const someToken = "0123456789abcdef"

// setVariables sets environment variables, which are written as NAME=value, for the rest of the test.
func setVariables(t *testing.T, variables ...string) {
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
}

func mustParse(t *testing.T, args ...string) options {
	t.Helper()
	o, err := parseOptions(args, io.Discard)
	require.NoError(t, err)
	return o
}

func TestASingleNodeAppliesVariablesWithAndWithoutAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	require.NoError(t, os.WriteFile(file, []byte("management: {writes: false}"), 0o600))
	setVariables(t, "TROUPE_TOKEN=another token, which loses", "TROUPE_MANAGEMENT_TOKEN="+someToken, "TROUPE_MANAGEMENT_WRITES=true",
		"TROUPE_MANAGEMENT_LISTEN=h:3", "TROUPE_CLUSTER_LISTEN=h:1", "TROUPE_CLUSTER_SEEDS=h:1,h:2", "TROUPE_HTTP_LISTEN=h:4",
		"TROUPE_HTTP_DRAIN=7s", "TROUPE_STORE_URL=sqlite://other.db", "TROUPE_STORE_TAKE_OVER_FROM=earlier", "TROUPE_SYSTEM_LOG_JSON=true")
	for _, args := range [][]string{{"-node=entity"}, {"-node=entity", "-config=" + file}} {
		o := mustParse(t, args...)
		c := o.config()
		require.NoError(t, c.Validate())
		require.True(t, c.Settings.Management.Writes)
		require.Equal(t, []string{someToken, "h:3", "h:1", "h:4", "other.db", "earlier"}, []string{c.Token, c.Dashboard, c.Listen, c.HTTP, c.Data, c.TakeOverFrom})
		require.Equal(t, []string{"h:1", "h:2"}, c.Seeds)
		require.Equal(t, 7*time.Second, c.Drain)
		var log bytes.Buffer
		logger(o, &log).Info("hello")
		require.Contains(t, log.String(), `"msg":"hello"`)
	}

	c := mustParse(t, "-node=entity", "-data=artifactstate.db", "-drain=1s", "-http=h:5", "-dashboard=none").config()
	require.Equal(t, []string{"artifactstate.db", "h:5", ""}, []string{c.Data, c.HTTP, c.Dashboard}, "flags win, also with their defaults")
	require.Equal(t, time.Second, c.Drain)
}

func TestTheLaunchersNodesApplyItsVariables(t *testing.T) {
	setVariables(t, "TROUPE_TOKEN="+someToken, "TROUPE_MANAGEMENT_WRITES=true", "TROUPE_MANAGEMENT_LISTEN=h:9", "TROUPE_HTTP_DRAIN=7s",
		"TROUPE_STORE_URL=other.db", "TROUPE_STORE_TAKE_OVER_FROM=earlier")
	o := mustParse(t)
	require.Equal(t, "earlier", o.takeOverFrom)
	var dashboards []string
	for _, n := range nodesOf(o, o.data) {
		c := mustParse(t, n.Args...).config()
		require.NoError(t, c.Validate())
		require.True(t, c.Settings.Management.Writes, n.Name)
		require.Empty(t, c.TakeOverFrom, "a restarted node must not take the data over again")
		if n.Role == roleEntity {
			require.Equal(t, "other.db", c.Data)
		} else {
			require.Equal(t, 7*time.Second, c.Drain)
		}
		dashboards = append(dashboards, c.Dashboard)
	}
	require.Equal(t, []string{"", "", "", "h:9", ""}, dashboards)
	local := nodesOf(mustParse(t, "-dashboard=127.0.0.1:9"), "data.db")
	require.Equal(t, "127.0.0.1:0", mustParse(t, local[4].Args...).config().Dashboard, "a local dashboard has a spare")
}

func TestAVariableThatCannotApplyIsRefused(t *testing.T) {
	entity, endpoint := []string{"-node=entity"}, []string{"-node=endpoint"}
	for _, c := range []struct {
		variable string
		args     []string
		want     string
	}{
		{"TROUPE_CLUSTER_LISTEN=h:1", nil, "TROUPE_CLUSTER_LISTEN can't apply to all the nodes that the launcher starts"},
		{"TROUPE_CLUSTER={advertise: 'h:1'}", nil, "TROUPE_CLUSTER_ADVERTISE can't apply"},
		{"TROUPE_CLUSTER_ROLES=entity", nil, "TROUPE_CLUSTER_ROLES can't apply"},
		{"TROUPE_CLUSTER_BOOTSTRAP_DISCOVERY_DNS_NAME=shop", nil, "TROUPE_CLUSTER_BOOTSTRAP can't apply"},
		{"TROUPE_HTTP_LISTEN=h:1", nil, "TROUPE_HTTP_LISTEN can't apply"},
		{"TROUPE_MANAGEMENT_WRITE=true", nil, "TROUPE_MANAGEMENT_WRITES"},
		{"TROUPE_MANAGEMENT_SOCKET=node.sock", endpoint, "management.socket (TROUPE_MANAGEMENT_SOCKET) works only on a node with -dashboard"},
		{"TROUPE_CLUSTER_ROLES=endpoint", entity, "contradicts -node entity"},
		{"TROUPE_SHARDING_ROLE=other", entity, "-node decides"},
		{"TROUPE_HTTP_LISTEN=none", endpoint, "an endpoint must serve HTTP"},
		{"TROUPE_STORE_URL=other.db", endpoint, "an endpoint has no store"},
		{"TROUPE_STORE_URL=none", entity, "needs a store"},
		{"TROUPE_STORE_URL=", entity, "TROUPE_STORE_URL has no value"},
		{"TROUPE_STORE_URL=host=db password=secret", entity, "write it as a URL"},
		{"TROUPE_STORE_SQL=other.db", entity, "has no use for a second database"},
	} {
		t.Run(c.variable, func(t *testing.T) {
			setVariables(t, c.variable)
			_, err := parseOptions(c.args, io.Discard)
			require.ErrorContains(t, err, c.want)
			require.NotContains(t, err.Error(), "secret")
		})
	}
}

func TestWritesWithoutATokenAreRefused(t *testing.T) {
	setVariables(t, "TROUPE_TOKEN=", "TROUPE_MANAGEMENT_WRITES=true")
	require.ErrorContains(t, mustParse(t, "-node=endpoint").config().Validate(), "management.writes needs a token: set TROUPE_TOKEN")
}

func TestTheWelcomeShowsHowToLookUpTheEntityOfItsRequests(t *testing.T) {
	o := mustParse(t)
	var out bytes.Buffer
	writeWelcome(&out, nodesOf(o, o.data), o.data, time.Second, []launch.Member{})
	writeWatching(&out, o, someToken)
	require.Contains(t, out.String(), `-d '{"artifactId":1,"userId":"Michael"}'`)
	require.Contains(t, out.String(), "http://127.0.0.1:8558/dashboard/#entity?type="+node.EntityType+"&id=1-Michael\n")
	require.Contains(t, out.String(), "TROUPE_NODE=127.0.0.1:8558 TROUPE_TOKEN="+someToken+" go run ./cmd/troupe entity show artifactstate 1-Michael\n")
}
