package bank_test

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/e2e/internal/account"
	"github.com/troupe-go/troupe/e2e/internal/load"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/testkit/multinode"
)

var (
	pairKills      = flag.Int("pair.kills", 0, "number of kills in the drill of two nodes; it needs root, nft and ip")
	pairPartitions = flag.Int("pair.partitions", 0, "number of partitions in the drill of two nodes")
	pairProof      = flag.Bool("pair.proof", false, "run the drill of two nodes with proof of death")
	pairPause      = flag.Duration("pair.pause", time.Second, "how long both nodes are Up before each fault")
)

const (
	pairAccounts = 6
	// firstSeedsDatabase is the address at which the first seed reaches PostgreSQL. It differs from
	// the other node's, so that the firewall can cut off the first seed alone.
	firstSeedsDatabase = "127.0.1.1"
	// formingTime is longer than any wait of a node that wants to form a cluster.
	formingTime = 18 * time.Second
)

// pair runs the drill of two nodes. Each node is named after its IP address.
type pair struct {
	*drill.Supervisor
	hosts  []string
	api    map[string]string // HTTP address of each node
	client *http.Client
	pulses string // the file to which the singleton appends
	stamp  string // identifies the only cluster that may ever form
	writes load.History
}

func TestTwoNodesSurviveTheLossOfEither(t *testing.T) {
	if *pairKills+*pairPartitions == 0 {
		t.Skip("needs -pair.kills or -pair.partitions")
	}
	if !drill.InPrivateNetwork() {
		if err := rerunInPrivateNetwork(t); err != nil {
			t.Skip("needs PostgreSQL, nft and a network namespace: ", err)
		}
		return
	}
	p := newPair(t)
	p.underLoad(func() {
		// The victim is always the older node. So the victims alternate, and each of them hosts the
		// singleton and the shard coordinator.
		drill.Schedule{
			Before: func() { time.Sleep(*pairPause) },
			Faults: []drill.Fault{
				{Name: "kill", Times: *pairKills, Inject: func(*drill.Episode) func() {
					return p.kill(p.ByAge()[0], p.ByAge()[1])
				}},
				{Name: "partition", Times: *pairPartitions, Inject: func(e *drill.Episode) func() {
					return p.partition(pairCuts[e.N/2%len(pairCuts)], p.ByAge()[0], p.ByAge()[1])
				}},
			},
			InOrder: true, // each kind of cut is used twice in a row, so that each node loses once
		}.Run(t)
	})
}

func newPair(t *testing.T) *pair {
	p := &pair{
		Supervisor: &drill.Supervisor{T: t, Patience: 90 * time.Second},
		hosts:      seedHosts[:2], api: map[string]string{}, client: &http.Client{Timeout: 10 * time.Second},
		pulses: filepath.Join(t.TempDir(), "pulses"),
	}
	database, config := pgtest.Database(t), filepath.Join(t.TempDir(), "bank.yaml")
	settings := fmt.Sprintf("cluster: {downing: leaseMajority, seeds: ['%s:2551', '%s:2551']}", p.hosts[0], p.hosts[1])
	require.NoError(t, os.WriteFile(config, []byte(settings), 0o600))
	setUpPairNetwork(t, p.hosts[0], p.hosts[1])
	p.Kit = multinode.New(t, multinode.Config{})
	for _, host := range p.hosts {
		p.api[host] = p.Kit.FreeAddr()
	}
	p.Program = func(host string) multinode.Program {
		data := database
		if host == p.hosts[0] {
			data = strings.Replace(database, "127.0.0.1", firstSeedsDatabase, 1)
		}
		program := multinode.Self(programPair, p.pulses, "-config", config, "-data", data, "-listen", host+":2551",
			"-http", p.api[host], "-management", troupe.None, fmt.Sprint("-proof-of-death=", *pairProof))
		program.Env = []string{"CLUSTER_SECRET=the-shared-secret-of-the-two-nodes-in-this-test"}
		return program
	}
	return p
}

// setUpPairNetwork creates the addresses of the nodes a and b in the test's network namespace.
func setUpPairNetwork(t *testing.T, a, b string) {
	drill.NFT(t, fmt.Sprintf(`
		add table ip database
		add chain ip database output { type nat hook output priority -100; }
		add rule ip database output ip daddr %s dnat to 127.0.0.1
	`, firstSeedsDatabase))
	// A connection to a local address normally comes from that same address. These routes make it
	// come from the other node's, so that the firewall can distinguish the two directions.
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(`address add %[1]s/32 dev lo
		address add %[2]s/32 dev lo
		route replace local %[1]s dev lo src %[2]s table local
		route replace local %[2]s dev lo src %[1]s table local`, a, b))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// underLoad starts the nodes, calls faults while clients write to every account through every node,
// and then checks the stored writes.
func (p *pair) underLoad(faults func()) {
	for _, host := range p.hosts {
		p.Start(host)
	}
	p.stamp = p.Kit.Process(p.hosts[0]).Line(pairUp)
	p.awaitJoined(p.hosts[1], p.hosts[0])
	load.Clients{
		Count: pairAccounts * len(p.hosts), Interval: 400 * time.Millisecond, Staggered: true,
		Request: func(client, _ int) error {
			p.write(p.hosts[client/pairAccounts], client%pairAccounts)
			return nil
		},
	}.During(p.T, faults)
	p.singletonInstances()
	p.audit()
}

func (p *pair) fetch(method, host, path string) load.Result {
	return load.Fetch(p.client, method, "http://"+p.api[host]+path)
}

// write stores a new key in an account through host, and records the result.
func (p *pair) write(host string, id int) load.Result {
	key := rand.Text()[:12]
	r := p.fetch(http.MethodPost, host, fmt.Sprintf("/accounts/%d/%s", id, key))
	r.Account, r.Key = strconv.Itoa(id), key
	p.writes.Add(r)
	return r
}

// await waits until holds returns true. It fails the test if the survivor stops meanwhile.
func (p *pair) await(survivor, what string, holds func() bool) {
	p.T.Helper()
	drill.Until(p.T, p.Patience, what, func() error {
		require.False(p.T, p.HasEnded(survivor), "the survivor %s has stopped", survivor)
		return drill.Unless(holds(), "the condition never held")
	})
}

func (p *pair) awaitWrites(host string) {
	for id := range pairAccounts {
		p.await(host, "every account stores a write", func() bool { return p.write(host, id).OK() })
	}
}

// awaitJoined waits until newcomer works as a member of the original cluster.
func (p *pair) awaitJoined(newcomer, survivor string) {
	for _, host := range p.hosts {
		p.await(survivor, "all nodes are Up", func() bool {
			require.False(p.T, p.HasEnded(newcomer), "%s has stopped instead of joining", newcomer)
			return p.fetch(http.MethodGet, host, "/up").Text == strconv.Itoa(len(p.hosts))
		})
	}
	require.Equal(p.T, p.stamp, p.Kit.Process(newcomer).Line(pairUp))
	p.awaitWrites(newcomer)
}

// awaitTakeover waits until the survivor runs all accounts and the singleton, and logs how long
// after the fault it did.
func (p *pair) awaitTakeover(fault, survivor string, began time.Time) {
	p.awaitWrites(survivor)
	accounts := time.Since(began)
	p.await(survivor, "the survivor runs the singleton", func() bool {
		all := p.singletonInstances()
		return len(all) > 0 && strings.HasPrefix(all[len(all)-1], fmt.Sprint(p.Kit.Process(survivor).PID(), "-"))
	})
	p.T.Logf("    %s: %s serves all accounts after %.2f s, and the singleton after at most %.2f s",
		fault, survivor, accounts.Seconds(), time.Since(began).Seconds())
}

func (p *pair) kill(victim, survivor string) (repair func()) {
	require.False(p.T, p.HasEnded(victim), "%s has stopped without a fault", victim)
	began := time.Now()
	p.Kit.Kill(victim)
	p.awaitTakeover("kill", survivor, began)
	return func() {
		p.Start(victim)
		p.awaitJoined(victim, survivor)
	}
}

// pairCut is a way to separate the nodes. Its nftables rule can use $loser and $survivor.
type pairCut struct{ name, rule string }

var pairCuts = []pairCut{
	{"reject", "ip daddr { $loser, $survivor } tcp flags & rst == 0 reject with tcp reset"},
	{"drop", "ip daddr { $loser, $survivor } drop"},
	{"one-way to the loser", "ip saddr $survivor ip daddr $loser drop"},
	{"one-way from the loser", "ip saddr $loser ip daddr $survivor drop"},
	{"reject by ICMP", "ip daddr { $loser, $survivor } ip protocol tcp reject"},
}

// partition separates the nodes until the loser has stopped, has restarted, and has had time to form
// a second cluster.
func (p *pair) partition(cut pairCut, loser, survivor string) (repair func()) {
	require.False(p.T, p.HasEnded(loser), "%s has stopped without a fault", loser)
	rules := fmt.Sprintf(`
		define loser = %s
		define survivor = %s
		add table ip drill
		add chain ip drill peers { type filter hook input priority 0; }
		add chain ip drill database { type filter hook input priority 0; }
		add rule ip drill peers %s
	`, loser, survivor, cut.rule)
	if loser == p.hosts[0] {
		// The first seed has the lower address, so it would ask the database first, and win.
		rules += "add rule ip drill database ct original ip daddr " + firstSeedsDatabase + " drop\n"
	}
	drill.NFT(p.T, rules)
	p.awaitTakeover(cut.name, survivor, time.Now())
	require.NotContains(p.T, []string{"1", "2"}, p.fetch(http.MethodGet, loser, "/up").Text, "both nodes have survived")
	drill.NFT(p.T, "flush chain ip drill database\n")
	p.await(survivor, "the loser exits", func() bool { return p.HasEnded(loser) })
	p.RestartEnded()
	p.await(survivor, "the loser has restarted", func() bool { return p.fetch(http.MethodGet, loser, "/up").OK() })
	time.Sleep(formingTime)
	require.NotContains(p.T, p.Kit.Process(loser).Output(), pairUp, "a second cluster has formed")
	p.awaitWrites(survivor)
	return func() {
		drill.NFT(p.T, "delete table ip drill\n")
		p.awaitJoined(loser, survivor)
	}
}

// singletonInstances returns the ids of all instances so far, oldest first. It fails the test if an
// instance was still running after its successor had started.
func (p *pair) singletonInstances() []string {
	data, err := os.ReadFile(p.pulses)
	require.NoError(p.T, err)
	lines := strings.Split(string(data), "\n")
	instances := slices.Compact(lines[:len(lines)-1]) // the last line is empty or incomplete
	for i, id := range instances {
		require.NotContains(p.T, instances[:i], id, "two instances of the singleton ran at once")
	}
	return instances
}

// audit checks that each acknowledged write is stored at the position that its reply reported, and
// that no write is stored twice.
func (p *pair) audit() {
	stored := map[string]string{} // the position of each key in its account
	for id := range pairAccounts {
		var state account.State
		p.await(p.hosts[0], "the account can be read", func() bool {
			r := p.fetch(http.MethodGet, p.hosts[0], fmt.Sprint("/accounts/", id))
			return r.OK() && json.Unmarshal([]byte(r.Text), &state) == nil
		})
		for i, key := range state.Keys {
			require.Empty(p.T, stored[key], "the write %s is stored twice", key)
			stored[key] = strconv.Itoa(i + 1)
		}
	}
	acknowledged := slices.DeleteFunc(p.writes.All(), func(r load.Result) bool { return !r.OK() })
	for _, r := range acknowledged {
		require.Equal(p.T, r.Text, stored[r.Key], "an acknowledged write is lost: %+v", r)
	}
	p.T.Logf("%d writes were sent, %d stored, and %d acknowledged", len(p.writes.All()), len(stored), len(acknowledged))
}
