package membership

import (
	"errors"
	"fmt"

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
