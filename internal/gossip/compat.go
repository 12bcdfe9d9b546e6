package gossip

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// settingConflict describes the first setting in which a cluster and a joining node are
// incompatible, or returns "".
func settingConflict(c membership.Config, cluster, joining []membership.Setting) string {
	var keys []string
	for _, s := range slices.Concat(cluster, joining) {
		keys = append(keys, s.Key)
	}
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		check := c.Checks[key]
		if check == nil {
			check = ifBoth
		}
		inCluster, onJoining := valueOf(cluster, key), valueOf(joining, key)
		if setting.Same(key, inCluster, onJoining) {
			onJoining = inCluster // checks compare texts, and one value may have several spellings
		}
		if err := check(inCluster, onJoining); err != nil {
			return fmt.Sprintf("setting %s %v", key, err)
		}
	}
	return ""
}

// ifBoth is the default check: values must match if both sides have the setting.
func ifBoth(cluster, joining string) error {
	if cluster == "" || joining == "" {
		return nil
	}
	return membership.MustMatch(cluster, joining)
}

func valueOf(settings []membership.Setting, key string) string {
	if i, ok := slices.BinarySearchFunc(settings, membership.Setting{Key: key}, compareSettings); ok {
		return settings[i].Value
	}
	return ""
}

func compareSettings(a, b membership.Setting) int { return cmp.Compare(a.Key, b.Key) }
