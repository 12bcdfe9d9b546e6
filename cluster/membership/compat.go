package membership

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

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
	if why := preRelease(cluster, joining); why != "" {
		return why
	}
	joining = spelledLike(cluster, joining)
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
		if err := check(valueOf(cluster, key), valueOf(joining, key)); err != nil {
			return fmt.Sprintf("setting %s %v", key, err)
		}
	}
	return ""
}

// preRelease returns a reason to refuse the join if exactly one side runs a build from before
// release 0.2, and otherwise "". Some of those builds pass the handshake, but then appear
// unreachable to the failure detector. They are recognized by the quoted role in the string that
// describes their downing strategy.
func preRelease(cluster, joining []Setting) string {
	const quotedRole = `role="`
	a, b := valueOf(cluster, setting.JoinDowning), valueOf(joining, setting.JoinDowning)
	if strings.Contains(a, quotedRole) == strings.Contains(b, quotedRole) || !setting.Same(setting.JoinDowning, a, b) {
		return ""
	}
	older, newer := "the joining node", "the cluster"
	if strings.Contains(a, quotedRole) {
		older, newer = newer, older
	}
	return fmt.Sprintf("%s runs a pre-release build of Troupe, and %s a release; they can't form one cluster: stop all old nodes, and upgrade Troupe on them", older, newer)
}

// spelledLike returns a copy of settings in which each value that is equivalent to its counterpart
// in model is replaced by model's exact string. Older releases compare settings as strings, so they
// must be sent their own spelling.
func spelledLike(model, settings []Setting) []Setting {
	spelled := slices.Clone(settings)
	for i, s := range spelled {
		if text := valueOf(model, s.Key); setting.Same(s.Key, text, s.Value) {
			spelled[i].Value = text
		}
	}
	return spelled
}

// onlySpelling reports whether the conflict reported in m is spurious: the setting has equivalent
// values on both nodes, which are only formatted differently.
func (c Config) onlySpelling(m InitJoinAck) bool {
	return slices.ContainsFunc(c.Settings, func(s Setting) bool {
		theirs := valueOf(m.Settings, s.Key)
		return strings.HasPrefix(m.Clash, "setting "+s.Key+" is ") && theirs != s.Value && setting.Same(s.Key, theirs, s.Value)
	})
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
