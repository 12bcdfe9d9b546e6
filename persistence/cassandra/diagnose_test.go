package cassandra

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/persistence"
)

// codesOf returns the codes of the diagnoses, and marks those that can lose data with "!".
func codesOf(all []persistence.Diagnosis) (codes []string) {
	for _, d := range all {
		if d.LosesData {
			d.Code += "!"
		}
		codes = append(codes, d.Code)
	}
	return codes
}

func TestRiskyReplicationSettingsOfAKeyspaceAreDiagnosed(t *testing.T) {
	type factors = map[string]string
	type servers = map[string]int
	const simple, topology = "org.apache.cassandra.locator.SimpleStrategy", "org.apache.cassandra.locator.NetworkTopologyStrategy"
	for _, c := range []struct {
		replication factors
		servers     servers
		want        []string
	}{
		{factors{"class": topology, "a": "3"}, servers{"a": 5, "b": 1}, nil},
		{factors{"class": topology, "a": "1", "b": "1", "c": "1"}, servers{"a": 1, "b": 1, "c": 1}, nil},
		{factors{"class": simple, "replication_factor": "3"}, servers{"a": 3}, nil},
		{factors{"class": topology, "a": "1"}, servers{"a": 3}, []string{"replication!"}},
		{factors{"class": topology, "a": "2"}, servers{"a": 3}, []string{"replication"}},
		{factors{"class": topology, "a": "3"}, servers{"a": 2}, []string{"replication-servers"}},
		{factors{"class": topology, "a": "3", "typo": "3"}, servers{"a": 3, "b": 3}, []string{"replication-servers"}},
		{factors{"class": simple, "replication_factor": "3"}, servers{"a": 2, "b": 2}, []string{"replication-strategy"}},
		{factors{"class": topology, "a": "3", "b": "3"}, servers{"a": 3, "b": 3}, []string{"replication-data-centres"}},
		{factors{"class": topology, "a": "3", "b": "1", "c": "1"}, servers{"a": 3, "b": 1, "c": 1}, []string{"replication-data-centres"}},
		{factors{"class": topology, "a": "3", "b": "3", "c": "3"}, servers{"a": 3, "b": 3, "c": 3}, nil},
	} {
		require.Equal(t, c.want, codesOf(keyspaceSettings{"shop", true, c.replication, c.servers}.diagnose()), "%v", c)
	}
}

func TestASilentServerHidesNoDiagnosis(t *testing.T) {
	servers := []serverSettings{
		{address: "a", err: errors.New("no answer")},
		{address: "b", values: map[string]string{"commitlog_sync": "group", "paxos_variant": "v2", "max_mutation_size": "16384KiB"}},
		{address: "c", values: map[string]string{"paxos_variant": "v2_without_linearizable_reads", "native_transport_max_frame_size": "8MiB"}},
	}
	found := diagnoseSettings(servers, settingRules(8<<20))
	require.Equal(t, []string{"paxos-linearizability!", "append-size"}, codesOf(found))
	require.Regexp(t, "^native_transport_max_frame_size is 8MiB on c, so", found[1].Problem)
	require.Contains(t, found[1].Advice, "at least 10MiB")
	require.Contains(t, diagnoseUnread(servers)[0].Problem, "a (no answer)")
	require.Empty(t, diagnoseUnread(servers[1:]))
}

func TestWhichReplicationsReachAQuorumAndSuitLogins(t *testing.T) {
	type factors = map[string]string
	type servers = map[string]int
	simple := func(factor string) factors { return factors{"class": "SimpleStrategy", "replication_factor": factor} }
	for _, c := range []struct {
		replication    factors
		servers        servers
		quorum, logins bool
	}{
		{simple("1"), servers{"a": 1}, true, true},
		{simple("1"), servers{"a": 3}, true, false},
		{simple("2"), servers{"a": 3}, true, false},
		{simple("3"), servers{"a": 9}, true, true},
		{simple("3"), servers{"a": 3, "b": 3}, true, false},
		{factors{"a": "3"}, servers{"a": 2}, true, true},
		{factors{"a": "4"}, servers{"a": 2}, false, true},
		{factors{"a": "3"}, servers{"a": 3, "b": 3}, true, false},
		{factors{"a": "3", "b": "3"}, servers{"a": 3, "b": 1}, true, true},
		{factors{"a": "3", "b": "3"}, servers{"a": 2, "b": 1}, false, true},
		{factors{"typo": "3"}, servers{"a": 3}, false, false},
	} {
		k := keyspaceSettings{"shop", true, c.replication, c.servers}
		require.Equal(t, c.quorum, k.quorumProblem() == "", "%v", c)
		require.Equal(t, c.logins, len(k.diagnoseLogins()) == 0, "%v", c)
	}
}
