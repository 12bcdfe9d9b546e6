package cassandra

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-go/troupe/persistence"
)

const (
	readKeyspaceCQL = `SELECT durable_writes, replication FROM system_schema.keyspaces WHERE keyspace_name = ?`
	localCentreCQL  = `SELECT data_center FROM system.local`
	peerCentresCQL  = `SELECT data_center FROM system.peers_v2`
)

// keyspaceSettings holds a keyspace's replication settings and the number of servers in each data
// centre.
type keyspaceSettings struct {
	name        string
	durable     bool
	replication map[string]string // replication options; empty if the keyspace doesn't exist
	servers     map[string]int    // the number of servers in each data centre, whether they are up or down
}

// readKeyspace reads the named keyspace's settings from the single server s, so it needs no quorum.
// It counts servers in Cassandra's system tables, which list a server until it is removed. The
// driver's own list would omit servers that the application has filtered out.
func readKeyspace(ctx context.Context, s server, name string) (keyspaceSettings, error) {
	k := keyspaceSettings{name: name, servers: map[string]int{}}
	for _, text := range []string{localCentreCQL, peerCentresCQL} {
		rows := s.run(ctx, text)
		for centre := ""; rows.Scan(&centre); {
			if centre != "" { // a removed server can leave an empty row
				k.servers[centre]++
			}
		}
		if err := rows.Close(); err != nil {
			return k, err
		}
	}
	rows := s.run(ctx, readKeyspaceCQL, name)
	rows.Scan(&k.durable, &k.replication)
	return k, rows.Close()
}

// queryKeyspace asks all servers for the named keyspace's settings, and returns the first successful
// answer.
func (s *Store) queryKeyspace(ctx context.Context, name string) (keyspaceSettings, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := askServers(ctx, s.db, s.cfg.timeout()/2, func(ctx context.Context, one server) (keyspaceSettings, error) {
		k, err := readKeyspace(ctx, one, name)
		if err == nil && len(k.replication) == 0 {
			return k, fmt.Errorf("the keyspace %q no longer exists", name)
		}
		if err == nil {
			cancel() // don't wait for silent servers
		}
		return k, err
	})
	var causes []string
	for _, a := range answers {
		if a.err == nil {
			return a.value, nil
		}
		causes = append(causes, fmt.Sprintf("%v (%v)", a.server, cmp.Or(s.failures.explain(a.server.host), a.err)))
	}
	return keyspaceSettings{}, fmt.Errorf("%w: no server reports the replication of %s: %v", persistence.ErrUnavailable, name, abridge(causes))
}

func (k keyspaceSettings) isSimple() bool {
	return strings.HasSuffix(k.replication["class"], "SimpleStrategy")
}

func (k keyspaceSettings) centres() []string { return slices.Sorted(maps.Keys(k.servers)) }

func (k keyspaceSettings) serverCount() (total int) {
	for _, centre := range k.centres() {
		total += k.servers[centre]
	}
	return total
}

// factor returns the replication factor stored under key, such as a data centre's name, or 0 if
// there is none.
func (k keyspaceSettings) factor(key string) int {
	all, _, _ := strings.Cut(k.replication[key], "/") // transient replicas follow the slash
	factor, _ := strconv.Atoi(all)
	return factor
}

// replicas returns the keyspace's total replication factor (wanted), and how many of those replicas
// the existing servers can hold (actual).
func (k keyspaceSettings) replicas() (wanted, actual int) {
	for key := range k.replication { //det:ok a sum
		servers := k.servers[key]
		if k.isSimple() {
			servers = k.serverCount()
		}
		wanted, actual = wanted+k.factor(key), actual+min(k.factor(key), servers)
	}
	return wanted, actual
}

func quorumOf(replicas int) int { return replicas/2 + 1 }

// quorumProblem describes why the keyspace has no quorum even when all servers are up, or returns "".
func (k keyspaceSettings) quorumProblem() string {
	wanted, actual := k.replicas()
	if actual >= quorumOf(wanted) {
		return ""
	}
	var servers []string
	for _, centre := range k.centres() {
		servers = append(servers, fmt.Sprintf("%d in %s", k.servers[centre], centre))
	}
	return fmt.Sprintf("a quorum needs %d of %d replicas, but the cluster's servers (%s, including any that are down) can hold only %d",
		quorumOf(wanted), wanted, strings.Join(servers, ", "), actual)
}

// alterToFit returns instructions with which an operator can give the keyspace three replicas in
// each data centre, or one per server where there are fewer.
func (k keyspaceSettings) alterToFit() string {
	factors := ""
	for _, centre := range k.centres() {
		factors += fmt.Sprintf(", '%s': %d", centre, min(k.servers[centre], 3))
	}
	return fmt.Sprintf("ALTER KEYSPACE %q WITH replication = {'class': 'NetworkTopologyStrategy'%s}, and then nodetool repair --full %s on each server",
		k.name, factors, k.name)
}

// checkNewKeyspace refuses a replication factor with which a new keyspace would be unusable.
// Cassandra itself would create that keyspace with only a warning.
func checkNewKeyspace(ctx context.Context, s server, name string, factor int) error {
	k, err := readKeyspace(ctx, s, name)
	if err != nil {
		return fmt.Errorf("%w: count the servers on %v: %w", persistence.ErrUnavailable, s, err)
	}
	k.replication = map[string]string{}
	fitting := 3
	for _, centre := range k.centres() {
		k.replication[centre], fitting = strconv.Itoa(factor), min(fitting, k.servers[centre])
	}
	if problem := k.quorumProblem(); problem != "" {
		return fmt.Errorf("%w: the keyspace %q wasn't created, because with replication=%d %s; write replication=%d in the URL, or start again when more servers have joined",
			persistence.ErrInvalid, name, factor, problem, fitting)
	}
	return nil
}

// blameReplication takes cause, the error of a failed statement, and explains it if replication
// settings are at fault:
//
//   - If the keyspace can't reach a quorum even with all servers up, Cassandra's error looks like a
//     temporary outage. The result describes the misconfiguration instead, and wraps the error
//     kind.
//   - If replicas of the keyspace system_auth are down, the result is cause with that explanation
//     added.
//
// Otherwise it returns cause unchanged.
func (s *Store) blameReplication(ctx context.Context, cause, kind error) error {
	if isUnauthorized(cause) && strings.Contains(cause.Error(), "Cannot achieve consistency") {
		return fmt.Errorf("%w: %w", cause, &misconfiguration{"the replicas of the role are down", authAdvice})
	}
	if !lacksReplicas(cause) {
		return cause
	}
	k, err := s.queryKeyspace(ctx, s.keyspace)
	if err != nil || k.quorumProblem() == "" {
		return cause
	}
	var options []string
	for _, key := range slices.Sorted(maps.Keys(k.replication)) {
		options = append(options, fmt.Sprintf("'%s': '%s'", key, strings.TrimPrefix(k.replication[key], "org.apache.cassandra.locator.")))
	}
	return fmt.Errorf("%w: %w", kind, &misconfiguration{
		problem: fmt.Sprintf("the keyspace %q has the replication {%s}: %s", k.name, strings.Join(options, ", "), k.quorumProblem()),
		advice:  "the URL doesn't change an existing keyspace, so add servers, or run " + k.alterToFit(),
	})
}
