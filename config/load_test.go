package config

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
)

func TestVariablesThatRunningDeploymentsMayHaveAreOnlyWarnings(t *testing.T) {
	var fromFile, quorum Config
	fromFile.Management.Token, quorum.Cluster.Downing = randomText, downing.StaticQuorum{Size: 2}
	token := write(t, "token", randomText)
	for _, c := range []struct {
		variables, warning string
		want               Config
	}{
		{"troupe_cluster_name=shop", "troupe_cluster_name: ignored: do you mean TROUPE_CLUSTER_NAME?", Config{}},
		{"TROUPE_cluster_name=shop", "do you mean TROUPE_CLUSTER_NAME?", Config{}},
		{"Troupe_Cluster_Whatever_It_May_Be_Called=1", "ignored", Config{}},
		{"TROUPE_MANAGEMENT_PORT=9000", "part of TROUPE_MANAGEMENT_LISTEN", Config{}},
		{"TROUPE_SYSTEM_PORT=9000", "ignored", Config{}},
		{
			"TROUPE_MANAGEMENT_TOKEN=overridden-by-the-file|TROUPE_MANAGEMENT_TOKEN_FILE=" + token,
			"TROUPE_MANAGEMENT_TOKEN_FILE: overrides TROUPE_MANAGEMENT_TOKEN,", fromFile,
		},
		{"TROUPE_CLUSTER_DOWNING=keepOldest|TROUPE_CLUSTER_DOWNING_STATIC_QUORUM_SIZE=2", "overrides TROUPE_CLUSTER_DOWNING,", quorum},
	} {
		t.Run(c.warning, func(t *testing.T) {
			setenv(t, c.variables)
			var got Config
			var warnings []string
			require.NoError(t, Loader{Warn: func(w string) { warnings = append(warnings, w) }}.Check("", &got))
			require.Equal(t, c.want, got)
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], c.warning)
			require.NotContains(t, warnings[0], "overridden-by-the-file")
		})
	}
}

func TestAValidSettingIsNotBlamedForWhatTheProgramMayAdd(t *testing.T) {
	for _, beside := range []string{"listen: '127.0.0.1:9000'", "advertise: 'shop:9000'", "listen: none"} {
		require.True(t, loaded(t, "management: {writes: true, "+beside+"}").Management.Writes)
	}
}

func TestCheckSeesWhatCompleteAdds(t *testing.T) {
	file := write(t, "shop.yaml", `{management: {writes: true, listen: none, values: false}, cluster: {joinLater: "${UNSET:-}"}}`)
	require.ErrorContains(t, Check(file, new(Config)), "management.writes")
	var c Config
	require.NoError(t, Loader{Complete: func(isSet func(string) bool) error {
		require.True(t, isSet("management.values"))
		require.False(t, isSet("management.token"))
		require.False(t, isSet("cluster.joinLater"))
		c.Management.Token = randomText
		return nil
	}}.Check(file, &c))
}

func TestEmptyReceivesTheKeysWithoutAValue(t *testing.T) {
	file := write(t, "shop.yaml", "cluster:\n  name:\n  zone: \" \"\n  appVersion: 1.0.0\n")
	t.Setenv("TROUPE_CLUSTER_APP_VERSION", `""`)
	t.Setenv("TROUPE_CLUSTER_NO_SUCH_KEY", "")
	empty := map[string]string{}
	var c Config
	require.NoError(t, Loader{Empty: func(key, place string) { empty[key] = place }}.Load(file, &c))
	require.Equal(t, map[string]string{
		"cluster.name": file + ":2: cluster.name", "cluster.zone": file + ":3: cluster.zone", "cluster.appVersion": "TROUPE_CLUSTER_APP_VERSION",
	}, empty)
	require.Equal(t, "1.0.0", c.Cluster.AppVersion, "an empty variable has no effect")
}
