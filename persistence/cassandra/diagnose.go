package cassandra

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	gocql "github.com/apache/cassandra-gocql-driver/v2"
	"github.com/dustin/go-humanize"

	"github.com/troupe-go/troupe/persistence"
)

const (
	readSettingsCQL      = `SELECT name, value FROM system_views.settings WHERE name IN ?`
	authenticatorSetting = "authenticator.class_name"
)

// Diagnose implements [persistence.Diagnoser]. It checks the replication of the journal's keyspace
// and of system_auth, the settings of each server, and automatic trimming. It also reports servers
// that refuse connections or whose settings can't be read.
func (s *Store) Diagnose(ctx context.Context) ([]persistence.Diagnosis, error) {
	k, err := s.queryKeyspace(ctx, s.keyspace)
	if err != nil {
		return nil, annotate("diagnose", err)
	}
	rules := settingRules(s.cfg.appendBytesMax())
	var servers []serverSettings
	var silent []*gocql.HostInfo
	for _, a := range askServers(ctx, s.db, s.cfg.timeout()/4, func(ctx context.Context, s server) (map[string]string, error) { return readSettings(ctx, s, rules) }) {
		servers = append(servers, serverSettings{a.server.String(), a.value, a.err})
		if errors.Is(a.err, gocql.ErrNoConnections) {
			silent = append(silent, a.server.host)
		}
	}
	all := slices.Concat(k.diagnose(), diagnoseSettings(servers, rules), diagnoseUnread(servers), s.trims.diagnose())
	// After a change of the password, the store keeps working until its last old connection ends.
	if m, ok := errors.AsType[*misconfiguration](s.failures.explain(silent...)); ok {
		all = append(all, persistence.Diagnosis{Code: "connection-refused", Problem: m.problem, Advice: m.advice})
	}
	if s.needsLogin(servers) {
		auth, err := s.queryKeyspace(ctx, "system_auth")
		if err != nil {
			return nil, annotate("diagnose", err)
		}
		all = append(all, auth.diagnoseLogins()...)
	}
	return all, nil
}

// needsLogin reports whether the servers authenticate clients, according to their settings. A
// permission error while reading the settings also means yes. If no server has answered, it reports
// whether the URL names a user.
func (s *Store) needsLogin(servers []serverSettings) bool {
	for _, one := range servers {
		if class := one.values[authenticatorSetting]; class != "" || isUnauthorized(one.err) {
			return !strings.HasSuffix(class, "AllowAllAuthenticator")
		}
	}
	return s.hasUser
}

// diagnoseLogins checks the replication of k, which must be the keyspace system_auth. By default, a
// server verifies logins at a quorum of its own data centre, so each data centre needs three
// replicas, or one on each server if it has fewer.
func (k keyspaceSettings) diagnoseLogins() []persistence.Diagnosis {
	wanted, _ := k.replicas()
	for _, centre := range k.centres() {
		local := k.factor(centre)
		if k.isSimple() { // in the worst case, the other data centres get their replicas first
			local = max(wanted-(k.serverCount()-k.servers[centre]), 0)
		}
		if local < min(k.servers[centre], 3) {
			return []persistence.Diagnosis{{Code: "auth-replication", Advice: "use at least three servers, and run " + k.alterToFit(),
				Problem: fmt.Sprintf("the replication of the keyspace %s guarantees only %d of the 3 recommended replicas in %s, so one server that is down can block logins on the others",
					k.name, local, centre)}}
		}
	}
	return nil
}

func (k keyspaceSettings) diagnose() (all []persistence.Diagnosis) {
	alter := fmt.Sprintf("ALTER KEYSPACE %q WITH replication = {'class': 'NetworkTopologyStrategy', 'replication_factor': 3}, and then nodetool repair --full on each server", k.name)
	wanted, actual := k.replicas()
	if wanted < 3 {
		d := persistence.Diagnosis{Code: "replication", Advice: "use at least three servers; stop all nodes, and run " + alter + "; with logins, do the same for system_auth",
			LosesData: actual < 2,
			Problem:   fmt.Sprintf("the keyspace %s has a replication factor of %d, so the journal is unavailable while one server is down", k.name, wanted)}
		if d.LosesData {
			d.Problem += ", and a lost disk loses acknowledged writes"
		}
		all = append(all, d)
	}
	if actual < wanted {
		all = append(all, persistence.Diagnosis{Code: "replication-servers", LosesData: actual < 2,
			Problem: fmt.Sprintf("the keyspace %s asks for %d replicas, but its data centres have servers for %d, so fewer servers may fail than the replication factor suggests", k.name, wanted, actual),
			Advice:  "add servers, or correct the factors and the names of the data centres in the keyspace's replication"})
	}
	if k.isSimple() && len(k.servers) > 1 {
		all = append(all, persistence.Diagnosis{Code: "replication-strategy", Advice: "stop all nodes, and run " + alter,
			Problem: fmt.Sprintf("the keyspace %s uses SimpleStrategy in %d data centres, so one data centre may have all replicas of a partition", k.name, len(k.servers))})
	}
	all = append(all, k.diagnoseCentres()...)
	if !k.durable {
		all = append(all, persistence.Diagnosis{Code: "durable-writes", LosesData: true,
			Problem: fmt.Sprintf("the keyspace %s has durable_writes = false, so a server that crashes loses acknowledged writes", k.name),
			Advice:  fmt.Sprintf("run ALTER KEYSPACE %q WITH durable_writes = true", k.name)})
	}
	return all
}

// diagnoseCentres reports a keyspace that spans data centres, but can't survive the loss of one.
func (k keyspaceSettings) diagnoseCentres() []persistence.Diagnosis {
	wanted, actual := k.replicas()
	var vital []string
	for _, centre := range k.centres() {
		local := min(k.factor(centre), k.servers[centre])
		if 0 < local && local < actual && actual-local < quorumOf(wanted) {
			vital = append(vital, centre)
		}
	}
	if len(vital) == 0 {
		return nil
	}
	return []persistence.Diagnosis{{Code: "replication-data-centres",
		Problem: fmt.Sprintf("the keyspace %s spans data centres and needs %d of its %d replicas, so the journal is unavailable if the data centre %s is lost",
			k.name, quorumOf(wanted), wanted, strings.Join(vital, " or ")),
		Advice: "spread the replicas evenly over three data centres, or keep them all in one; stop all nodes, and run nodetool repair --full before and after ALTER KEYSPACE"}}
}

// serverSettings holds values from one server's cassandra.yaml, or the error from reading them.
type serverSettings struct {
	address string
	values  map[string]string
	err     error
}

// settingRule describes one check of the servers' configuration: the settings to read, the values
// that are dangerous, and the finding to report.
type settingRule struct {
	code                string
	names               []string
	dangerous           func(value string) bool
	consequence, advice string
	losesData           bool
}

func settingRules(appendBytesMax int) []settingRule {
	needed := appendBytesMax + appendBytesMax/4 // allow for keys, timestamps and Paxos state
	return []settingRule{
		{code: "commitlog-sync", names: []string{"commitlog_sync"}, losesData: true,
			dangerous:   func(v string) bool { return v == "periodic" },
			consequence: "a power failure of several servers loses acknowledged writes",
			advice:      "set commitlog_sync to batch or group in cassandra.yaml, remove commitlog_sync_period, and restart the servers one by one"},
		{code: "paxos-linearizability", names: []string{"paxos_variant"}, losesData: true,
			dangerous:   func(v string) bool { return strings.Contains(v, "without_linearizable") },
			consequence: "an append that was found missing may still be stored, and projections can miss it",
			advice:      "set paxos_variant to v2 in cassandra.yaml, and restart the servers one by one"},
		{code: "paxos-speed", names: []string{"paxos_variant"},
			dangerous:   func(v string) bool { return v == "v1" },
			consequence: "each append takes four round trips between servers instead of two",
			advice:      "run nodetool repair --full -pr on each server, set paxos_variant to v2 in cassandra.yaml, and restart the servers one by one"},
		{code: "append-size", names: []string{"max_mutation_size", "native_transport_max_frame_size", "native_transport_max_message_size"},
			dangerous: func(v string) bool {
				size, err := humanize.ParseBytes(v) // the servers print sizes such as 16MiB
				return err == nil && size < uint64(needed)
			},
			consequence: fmt.Sprintf("a large append within Config.AppendBytesMax, which is %d, can fail in doubt", appendBytesMax),
			advice: fmt.Sprintf("have the program lower AppendBytesMax, or raise the setting in cassandra.yaml to at least %dMiB; commitlog_segment_size must be at least twice max_mutation_size",
				(needed+1<<20-1)>>20)},
	}
}

func readSettings(ctx context.Context, s server, rules []settingRule) (map[string]string, error) {
	names := []string{authenticatorSetting}
	for _, rule := range rules {
		names = append(names, rule.names...)
	}
	values := map[string]string{}
	rows := s.run(ctx, readSettingsCQL, names)
	for name, value := "", ""; rows.Scan(&name, &value); {
		values[name] = value
	}
	return values, rows.Close()
}

func diagnoseSettings(servers []serverSettings, rules []settingRule) (all []persistence.Diagnosis) {
	for _, rule := range rules {
		var found []string
		for _, name := range rule.names {
			for _, s := range servers {
				if rule.dangerous(s.values[name]) {
					found = append(found, fmt.Sprintf("%s is %s on %s", name, s.values[name], s.address))
				}
			}
		}
		if len(found) > 0 {
			all = append(all, persistence.Diagnosis{Code: rule.code, Problem: abridge(found) + ", so " + rule.consequence, Advice: rule.advice, LosesData: rule.losesData})
		}
	}
	return all
}

func diagnoseUnread(servers []serverSettings) []persistence.Diagnosis {
	var causes []string
	advice := "check with nodetool status that the servers are up, and that this node can reach them"
	for _, s := range servers {
		if s.err != nil {
			causes = append(causes, fmt.Sprintf("%s (%v)", s.address, s.err))
		}
		if isUnauthorized(s.err) {
			advice = "run GRANT SELECT ON system_views.settings TO the role of the nodes"
		}
	}
	if len(causes) == 0 {
		return nil
	}
	return []persistence.Diagnosis{{Code: "settings-unknown", Problem: "commitlog_sync and other settings can't be checked on " + abridge(causes), Advice: advice}}
}

// abridge joins the first four items and adds the number of omitted ones, so that messages stay
// short in large clusters.
func abridge(items []string) string {
	const shown = 4
	if len(items) <= shown {
		return strings.Join(items, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], ", "), len(items)-shown)
}
