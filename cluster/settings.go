package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// The strings that this file builds are part of the wire format, because nodes of different releases
// compare them. Include a new field in a string only if its value differs from the default.

// strategyText returns the text by which nodes compare their downing strategies. For Troupe's
// strategies it doesn't depend on their String methods.
func strategyText(strategy downing.Strategy) string {
	t := strategy.Timing()
	common := func(role string) string {
		if role != "" {
			role = "role=" + role + " "
		}
		return fmt.Sprintf("%sstable-after=%v unstable-for=%v", role, t.StableAfter, t.UnstableFor)
	}
	switch s := strategy.(type) {
	case downing.KeepMajority:
		return fmt.Sprintf("keep-majority(%s)", common(s.Role))
	case downing.StaticQuorum:
		return fmt.Sprintf("static-quorum(%d %s)", s.Size, common(s.Role))
	case downing.KeepOldest:
		return fmt.Sprintf("keep-oldest(even-if-alone=%t %s)", s.EvenIfAlone, common(s.Role))
	case downing.LeaseMajority:
		return fmt.Sprintf("lease-majority(%s delay=%v release=%v)", common(s.Role),
			cmp.Or(s.MinorityDelay, downing.MinorityDelay), cmp.Or(s.ReleaseAfter, downing.ReleaseAfter))
	case downing.All:
		return fmt.Sprintf("down-all(%s)", common(""))
	case downing.Off:
		return "off"
	case *downing.KeepMajority:
		return strategyText(*s)
	case *downing.StaticQuorum:
		return strategyText(*s)
	case *downing.KeepOldest:
		return strategyText(*s)
	case *downing.LeaseMajority:
		return strategyText(*s)
	case *downing.All:
		return strategyText(*s)
	case *downing.Off:
		return strategyText(*s)
	}
	return strategy.String()
}

// ownSettings returns the settings of the cluster itself that ought to be the same on all nodes.
func ownSettings(strategy downing.Strategy, h Heartbeat, m membership.Config) []membership.Setting {
	yield := cmp.Or(m.YieldFor, 10*time.Second)
	yieldValue := yield.String()
	if yield < 0 {
		yieldValue = "never"
	}
	required := maps.Clone(m.Minimum.Roles)
	maps.DeleteFunc(required, func(_ string, n int) bool { return n <= 0 })
	should := []membership.Setting{
		{Key: setting.DeclaredDowning, Value: strategyText(strategy)},
		{Key: "Heartbeat.Every", Value: h.Every.String()},
		{Key: "Heartbeat.AcceptablePause", Value: h.AcceptablePause.String()},
		{Key: "Heartbeat.Threshold", Value: fmt.Sprint(h.Threshold)},
		{Key: "Heartbeat.Fixed", Value: fmt.Sprint(h.Fixed)},
		{Key: "Heartbeat.MonitoredBy", Value: fmt.Sprint(h.MonitoredBy)},
		// The next three settings only affect how late the losing side of a partition stops. They
		// should match, because the surviving side computes its wait from its own values.
		{Key: "Heartbeat.ReapEvery", Value: h.ReapEvery.String()},
		{Key: "Heartbeat.FirstAnswer", Value: h.FirstAnswer.String()},
		{Key: "Membership.GossipEvery", Value: cmp.Or(m.GossipEvery, 500*time.Millisecond).String()},
		{Key: "Membership.Minimum", Value: minimumText(m.Minimum.Members, m.Minimum.Roles)},
		// A minimum of 0 is equivalent to 1, because a node counts itself.
		{Key: setting.ValueKey("Membership.Minimum"), Value: minimumText(max(m.Minimum.Members, 1), required)},
		{Key: "Membership.YieldFor", Value: yield.String()},
		{Key: setting.ValueKey("Membership.YieldFor"), Value: yieldValue},
	}
	if len(m.Seeds) > 0 {
		should = append(should, membership.Setting{Key: "the first of Seeds", Value: m.Seeds[0]})
	}
	return should
}

func minimumText(members int, roles map[string]int) string {
	return fmt.Sprintf("%d members, roles %v", members, roles)
}

// compared returns the values of the setting key in the declarations own and other. They are the
// normalized values if both declarations provide one, and otherwise the raw strings. ok is false if
// there is nothing to compare under key.
func compared(own, other clusteraccess.Declaration, key string) (mine, theirs string, ok bool) {
	if of, isValue := setting.KeyOfValue(key); isValue {
		if _, ok := valueOf(own, of); ok {
			return "", "", false // a normalized value is compared under its setting's main key
		}
	}
	for _, key := range []string{setting.ValueKey(key), key} {
		mine, here := valueOf(own, key)
		theirs, there := valueOf(other, key)
		if here && there {
			return mine, theirs, true
		}
	}
	return "", "", false
}

func valueOf(d clusteraccess.Declaration, key string) (string, bool) {
	for _, settings := range [][]membership.Setting{d.Must, d.Should} {
		for _, s := range settings {
			if s.Key == key {
				return s.Value, true
			}
		}
	}
	return "", false
}
