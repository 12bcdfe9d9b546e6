package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
)

// deployedSettings returns the settings file of deploy/, with the paths of secrets that exist.
func deployedSettings(t *testing.T) string {
	t.Helper()
	content, err := os.ReadFile("../../deploy/artifactstate.yaml")
	require.NoError(t, err)
	dir := t.TempDir()
	for _, secret := range []string{"cluster-secret", "management-token"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, secret), []byte("0123456789abcdef0123456789abcdef\n"), 0o600))
	}
	file := filepath.Join(dir, "artifactstate.yaml")
	require.NoError(t, os.WriteFile(file, bytes.ReplaceAll(content, []byte("/etc/artifactstate"), []byte(dir)), 0o600))
	return file
}

func TestTheDeployedSettingsAreValidAndApplyEnvironmentVariables(t *testing.T) {
	t.Setenv("ADDRESS", "fd00::2")
	t.Setenv("TROUPE_CLUSTER_HEARTBEAT_ACCEPTABLE_PAUSE", "5s")
	o, err := parseOptions([]string{"-node=entity", "-data=postgres://", "-config=" + deployedSettings(t)}, &bytes.Buffer{})
	require.NoError(t, err)
	c := o.config()
	c.Remote, err = o.trust.settings()
	require.NoError(t, err)
	require.NoError(t, c.Validate())
	require.Equal(t, "[fd00::2]:2551", c.Listen)
	require.Len(t, c.Seeds, 3)
	require.Equal(t, "[fd00::2]:8558", c.Dashboard)
	require.Len(t, c.Token, 32)
	require.Len(t, c.Remote.Secrets, 1)
	require.Equal(t, downing.KeepMajority{Role: roleEntity}, c.Settings.Cluster.Downing)
	require.EqualValues(t, 5e9, c.Settings.Cluster.Heartbeat.AcceptablePause)
}

func TestFlagsWinOverTheFile(t *testing.T) {
	t.Setenv("ADDRESS", "10.0.0.2")
	o, err := parseOptions([]string{"-node=endpoint", "-listen=h:1", "-seeds=h:1,h:2", "-dashboard=none", "-config=" + deployedSettings(t)}, &bytes.Buffer{})
	require.NoError(t, err)
	c := o.config()
	require.Equal(t, "h:1", c.Listen)
	require.Equal(t, []string{"h:1", "h:2"}, c.Seeds)
	require.Empty(t, c.Dashboard)
	require.Empty(t, c.Settings.Management.Listen)

	o, err = parseOptions([]string{"-node=endpoint", "-discover=dns:shop", "-config=" + deployedSettings(t)}, &bytes.Buffer{})
	require.NoError(t, err)
	c = o.config()
	require.NoError(t, c.Validate())
	require.Empty(t, c.Settings.Cluster.Seeds)
}

func TestTheFileCanConfigureDiscovery(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	write := func(text string) {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	}
	args := []string{"-node=endpoint", "-config=" + file}
	write("cluster: {bootstrap: {discovery: {dns: {name: shop}}}}")
	_, err := parseOptions(args, &bytes.Buffer{})
	require.ErrorContains(t, err, "needs cluster.name")

	write("cluster: {name: shop, bootstrap: {discovery: {dns: {name: shop}}}}")
	o, err := parseOptions(args, &bytes.Buffer{})
	require.NoError(t, err)
	c := o.config()
	require.NoError(t, c.Validate())
	require.Equal(t, "shop", c.Origin)

	_, err = parseOptions(args[1:], &bytes.Buffer{})
	require.ErrorContains(t, err, "-config is for a single node")
	write("cluster: {sede: []}")
	_, err = parseOptions(args, &bytes.Buffer{})
	require.True(t, strings.HasSuffix(err.Error(), "node.yaml:1: unknown key cluster.sede: do you mean seeds?"), err)
}
