package cluster

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// The texts in these tests are part of the wire format: nodes of earlier releases compare them.

func TestTextsOfStrategiesAreFrozen(t *testing.T) {
	const stable, unstable = 90 * time.Second, 1500 * time.Millisecond
	for want, s := range map[string]downing.Strategy{
		"keep-majority(stable-after=0s unstable-for=0s)":                               downing.KeepMajority{},
		"keep-majority(role=db stable-after=1m30s unstable-for=1.5s)":                  downing.KeepMajority{StableAfter: stable, UnstableFor: unstable, Role: "db"},
		"static-quorum(3 stable-after=0s unstable-for=-1ns)":                           downing.StaticQuorum{Size: 3, UnstableFor: -1},
		"static-quorum(3 role=db stable-after=1m30s unstable-for=0s)":                  downing.StaticQuorum{Size: 3, Role: "db", StableAfter: stable},
		"keep-oldest(even-if-alone=false stable-after=0s unstable-for=0s)":             downing.KeepOldest{},
		"keep-oldest(even-if-alone=true role=db stable-after=0s unstable-for=0s)":      downing.KeepOldest{EvenIfAlone: true, Role: "db"},
		"lease-majority(stable-after=0s unstable-for=0s delay=2s release=40s)":         downing.LeaseMajority{},
		"lease-majority(role=db stable-after=0s unstable-for=0s delay=3s release=50s)": downing.LeaseMajority{Role: "db", MinorityDelay: 3 * time.Second, ReleaseAfter: 50 * time.Second},
		"down-all(stable-after=1m30s unstable-for=1.5s)":                               downing.All{StableAfter: stable, UnstableFor: unstable},
		"off": downing.Off{},
	} {
		sent := Config{Downing: s}.membership("shop", membership.Node{Addr: "a:1"}).Settings
		require.Equal(t, []membership.Setting{{Key: "cluster.downing", Value: want}}, sent)

		pointer := reflect.New(reflect.TypeOf(s))
		pointer.Elem().Set(reflect.ValueOf(s))
		require.Equal(t, want, strategyText(pointer.Interface().(downing.Strategy)))
	}
}

// A field that is added to a strategy fails this test until strategyText writes it.
func TestEveryFieldOfAStrategyIsCompared(t *testing.T) {
	for _, zero := range []downing.Strategy{downing.KeepMajority{}, downing.StaticQuorum{}, downing.KeepOldest{}, downing.LeaseMajority{}, downing.All{}, downing.Off{}} {
		for field := range reflect.TypeOf(zero).Fields() {
			changed := reflect.New(reflect.TypeOf(zero)).Elem()
			switch v := changed.FieldByIndex(field.Index); v.Kind() {
			case reflect.String:
				v.SetString("db")
			case reflect.Bool:
				v.SetBool(true)
			default:
				v.SetInt(7)
			}
			require.False(t, setting.Same(setting.JoinDowning, strategyText(zero), strategyText(changed.Interface().(downing.Strategy))), "%T.%s", zero, field.Name)
		}
	}
}

func TestTextsOfTheClustersSettingsAreFrozen(t *testing.T) {
	m := membership.Config{Seeds: []string{"a:1"}, Minimum: membership.Minimum{Members: 3, Roles: map[string]int{"web": 1, "db": 2}}}
	require.Subset(t, ownSettings(downing.KeepMajority{}, Heartbeat{}.withDefaults(), m), []membership.Setting{
		{Key: "Downing", Value: "keep-majority(stable-after=0s unstable-for=0s)"},
		{Key: "Heartbeat.Every", Value: "500ms"},
		{Key: "Heartbeat.AcceptablePause", Value: "3s"},
		{Key: "Heartbeat.Threshold", Value: "8"},
		{Key: "Heartbeat.Fixed", Value: "false"},
		{Key: "Heartbeat.MonitoredBy", Value: "9"},
		{Key: "Heartbeat.ReapEvery", Value: "100ms"},
		{Key: "Heartbeat.FirstAnswer", Value: "750ms"},
		{Key: "Membership.GossipEvery", Value: "500ms"},
		{Key: "Membership.Minimum", Value: "3 members, roles map[db:2 web:1]"},
		{Key: "Membership.YieldFor", Value: "10s"},
		{Key: "the first of Seeds", Value: "a:1"},
	})
}

func TestDeclaredSettingsAreComparedByValue(t *testing.T) {
	node := func(s downing.Strategy, m membership.Config) part {
		return part{declares: []clusteraccess.Declaration{{Kind: kindCluster, Name: "c", Should: ownSettings(s, Heartbeat{}.withDefaults(), m)}}}
	}
	first := node(downing.KeepMajority{UnstableFor: -1}, membership.Config{YieldFor: -1})
	for title, c := range map[string]struct {
		other part
		says  string
	}{
		"the same values in other words": {other: node(downing.KeepMajority{UnstableFor: -time.Second},
			membership.Config{YieldFor: -time.Second, Minimum: membership.Minimum{Members: 1, Roles: map[string]int{"db": 0}}})},
		"another value": {node(downing.KeepMajority{UnstableFor: -1}, membership.Config{}), "Membership.YieldFor is never on this node (n1:1), and 10s on n2:1"},
	} {
		t.Run(title, func(t *testing.T) {
			_, differs := compareAll(t, first, c.other)
			if c.says == "" {
				require.Equal(t, [][]difference{nil, nil}, differs)
				return
			}
			require.Len(t, differs[0], 1)
			require.Contains(t, differs[0][0].text, c.says)
		})
	}
}
