package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Setting is a configuration value on which the nodes of a cluster must agree. Unless a [Check] is
// registered for the key, two nodes are incompatible if both have the setting with different
// values.
type Setting struct {
	Key   string
	Value string
}

// Check returns an error if the cluster's value of a setting and the value of a joining
// node are incompatible. A missing setting has the value "". Each side runs its own
// checks, so a check also works if only newer nodes have it. It must be a pure function.
type Check func(cluster, joining string) error

// MustMatch is a [Check] for settings that both sides must have with the same value.
func MustMatch(cluster, joining string) error {
	switch {
	case cluster == joining:
		return nil
	case joining == "":
		return errors.New("is missing on the joining node")
	case cluster == "":
		return errors.New("is missing in the cluster")
	}
	return fmt.Errorf("is %s in the cluster, %s on the joining node", setting.Show(cluster), setting.Show(joining))
}

// Compatibility specifies what happens when a joining node's settings conflict with the cluster's.
// The value on the joining node decides; members only log the mismatch.
type Compatibility uint8

// The reactions of a joining node to a mismatch.
const (
	// Enforce makes a node with conflicting settings shut down instead of joining.
	Enforce Compatibility = iota
	// Warn lets a node with conflicting settings join, and logs the conflict.
	Warn
	// Ignore lets a node join despite conflicting settings. A member with Ignore also doesn't check
	// the settings of joining nodes.
	Ignore
)

// settingConflict describes the first setting in which a cluster and a joining node are
// incompatible, or returns "".
func (c Config) settingConflict(cluster, joining []Setting) string {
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
	return MustMatch(cluster, joining)
}

func valueOf(settings []Setting, key string) string {
	if i, ok := slices.BinarySearchFunc(settings, Setting{Key: key}, compareSettings); ok {
		return settings[i].Value
	}
	return ""
}

func compareSettings(a, b Setting) int { return cmp.Compare(a.Key, b.Key) }
