package config

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/passivation"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const randomText = "yWq3Zk0vX1nRb7Lm2Tc9"

// write writes a file, and returns its name.
func write(t *testing.T, name, content string) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

func TestAFileSetsFields(t *testing.T) {
	t.Setenv("POD_IP", "10.0.0.7")
	t.Setenv("SHOP_SECRET", randomText)
	var c Config
	require.NoError(t, Load(write(t, "shop.yaml", `
system:
  askTimeout: 3s
  mailboxBytes: 64MiB
  logLevels: {/: warn, /user/orders: debug}
  shutdown:
    cluster-leave: {timeout: 20s}
cluster:
  listen: ${POD_IP}:2551
  advertise: ${HOST_NAME:-shop}:2551
  roles: [ledger, "007"]
  appVersion: 1.10
  downing:
    staticQuorum: {size: 2, stableAfter: 7s}
  heartbeat:
    threshold: 12
  bootstrap:
    discovery:
      firstOf:
        - kubernetes: {selector: app=shop}
        - static: [a:8558, b:8558]
  membership:
    compatibility: warn
    minimum: {members: 3, roles: {ledger: 2}}
    weaklyUpAfter: -1s
  remote:
    secrets: [{variable: SHOP_SECRET}]
    access: {stop: [client]}
    transport: {dialTimeout: 2s}
management:
  token: {variable: SHOP_SECRET}
  accepted: [one-seed]
sharding:
  shards: 256
  passivation: segmentedLRU
  placement: {leastShards: {relative: 0.2}}
`), &c))

	require.Equal(t, 3*time.Second, c.System.AskTimeout)
	require.EqualValues(t, 64<<20, c.System.MailboxBytes)
	require.Equal(t, map[string]zerolog.Level{"/": zerolog.WarnLevel, "/user/orders": zerolog.DebugLevel}, c.System.LogLevels)
	require.Equal(t, 20*time.Second, c.System.Shutdown[actor.PhaseClusterLeave].Timeout)
	require.Equal(t, "10.0.0.7:2551", c.Cluster.Listen)
	require.Equal(t, "shop:2551", c.Cluster.Advertise)
	require.Equal(t, []string{"ledger", "007"}, c.Cluster.Roles)
	require.Equal(t, "1.10", c.Cluster.AppVersion)
	require.Equal(t, downing.StaticQuorum{Size: 2, StableAfter: 7 * time.Second}, c.Cluster.Downing)
	require.Equal(t, 12.0, c.Cluster.Heartbeat.Threshold)
	require.NotNil(t, c.Cluster.Bootstrap.(bootstrap.Config).Discovery)
	require.Equal(t, membership.Warn, c.Cluster.Membership.Compatibility)
	require.Equal(t, membership.Minimum{Members: 3, Roles: map[string]int{"ledger": 2}}, c.Cluster.Membership.Minimum)
	require.Equal(t, -time.Second, c.Cluster.Membership.WeaklyUpAfter)
	require.Len(t, c.Cluster.Remote.Secrets, 1)
	require.Equal(t, []remote.Class{remote.Client}, c.Cluster.Remote.Access.Stop)
	require.Equal(t, 2*time.Second, c.Cluster.Remote.Transport.(*transport.TCP).DialTimeout)
	require.Equal(t, randomText, c.Management.Token)
	require.Equal(t, passivation.SegmentedLRU{}, c.Sharding.Passivation)
	require.Equal(t, sharding.LeastShards{Relative: 0.2}, c.Sharding.Placement)
}

// Later settings win. The order is: code, the file, a variable, and code again.
func TestLaterSourcesOfSettingsWin(t *testing.T) {
	t.Setenv("TROUPE_SYSTEM_TURN_MAX", "30")
	t.Setenv("TROUPE_CLUSTER_SEEDS", "a:1, b:1")
	t.Setenv("TROUPE_CLUSTER_DOWNING_KEEP_OLDEST_ROLE", "ledger")
	t.Setenv("TROUPE_CLUSTER_REMOTE_SECRETS_0_FILE", write(t, "secret", randomText+"\n"))
	t.Setenv("TROUPE_CLUSTER_MEMBERSHIP_MINIMUM", "{members: 2}")
	t.Setenv("TROUPE_MANAGEMENT_TOKEN", randomText)
	t.Setenv("TROUPE_MANAGEMENT_LISTEN", "") // an empty variable counts as unset
	t.Setenv("TROUPE_CLUSTER_PORT_2551_TCP_ADDR", "10.0.0.1")
	t.Setenv("TROUPE_POSTGRES", "somebody else's")

	var c Config
	c.System.AskTimeout, c.System.StopTimeout, c.System.TurnMax = 1, 1, 1
	c.Cluster.Bootstrap = bootstrap.Config{Discovery: bootstrap.Static{"a:1"}, Required: 3}
	require.NoError(t, Load(write(t, "shop.yaml", `
system: {stopTimeout: 2s, turnMax: 2}
cluster:
  downing: {keepMajority: {role: shop}}
  bootstrap: {required: 5}
management: {listen: "127.0.0.1:1"}
`), &c))

	require.Equal(t, actor.Config{AskTimeout: 1, StopTimeout: 2 * time.Second, TurnMax: 30}, c.System)
	require.Equal(t, bootstrap.Config{Discovery: bootstrap.Static{"a:1"}, Required: 5}, c.Cluster.Bootstrap)
	require.Equal(t, []string{"a:1", "b:1"}, c.Cluster.Seeds)
	require.Equal(t, downing.KeepOldest{Role: "ledger"}, c.Cluster.Downing)
	require.Len(t, c.Cluster.Remote.Secrets, 1)
	require.Equal(t, 2, c.Cluster.Membership.Minimum.Members)
	require.Equal(t, randomText, c.Management.Token)
	require.Equal(t, "127.0.0.1:1", c.Management.Listen)

}

func TestOrFillsTheUnsetFieldsOfOneConfigFromAnother(t *testing.T) {
	account := Or(sharding.Config[string]{Name: "account", Shards: 64}, sharding.Config[any]{Shards: 256, BufferMax: 7})
	require.Equal(t, sharding.Config[string]{Name: "account", Shards: 64, BufferMax: 7}, account)

	stop, leave := actor.PhaseServiceStop, actor.PhaseClusterLeave
	own := actor.Config{Shutdown: map[actor.Phase]actor.PhaseConfig{stop: {Timeout: 1}}}
	both := Or(own, actor.Config{TurnMax: 3, Shutdown: map[actor.Phase]actor.PhaseConfig{stop: {Timeout: 2}, leave: {Timeout: 2}}})
	require.Equal(t, actor.Config{TurnMax: 3, Shutdown: map[actor.Phase]actor.PhaseConfig{stop: {Timeout: 1}, leave: {Timeout: 2}}}, both)
	require.Len(t, own.Shutdown, 1)

	node := Or(cluster.Config{Membership: membership.Config{CreatedAfter: 5}}, cluster.Config{Membership: membership.Config{CreatedAfter: 1, FormQuorum: 2}})
	require.Equal(t, membership.Config{CreatedAfter: 5, FormQuorum: 2}, node.Membership)
	require.Equal(t, 1, Or(1, 2))
}

// alphabetical is a strategy that this package doesn't know.
type alphabetical struct {
	downing.Strategy
	Reverse bool
}

// A program can make its own strategies available in files and variables.
func TestAProgramCanAddItsOwnStrategies(t *testing.T) {
	t.Setenv("TROUPE_CLUSTER_DOWNING_ALPHABETICAL_REVERSE", "true")
	ours := As("alphabetical", func(a struct{ Reverse bool }) (downing.Strategy, error) {
		return alphabetical{downing.KeepMajority{}, a.Reverse}, nil
	})
	var c Config
	require.NoError(t, Load(write(t, "shop.yaml", "cluster: {downing: alphabetical}"), &c, ours))
	require.Equal(t, alphabetical{downing.KeepMajority{}, true}, c.Cluster.Downing)
	require.NoError(t, Load(write(t, "shop.yaml", "cluster: {downing: keepOldest}"), new(Config), ours), "the others are still there")

	off := As("off", func(struct{}) (downing.Strategy, error) { return nil, errors.New("we never switch it off") })
	require.ErrorContains(t, Load(write(t, "shop.yaml", "cluster: {downing: off}"), new(Config), off), "cluster.downing.off: we never switch it off")

}

// A file can also select stores that only the program knows.
func TestAFileCanSelectAStoreOfTheProgram(t *testing.T) {
	var c Config
	journal := "management: {journal: {name: x}}"
	require.ErrorContains(t, Load(write(t, "shop.yaml", journal), new(Config)), "management.journal can only be set in code")
	events := As("", func(struct{ Name string }) (persistence.EventReader, error) { return persistence.NewMemory(), nil })
	require.NoError(t, Load(write(t, "shop.yaml", journal), &c, events))
	require.NotNil(t, c.Management.Journal)
}
