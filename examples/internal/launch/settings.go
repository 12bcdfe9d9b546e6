package launch

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/cluster"
)

// TokenVariable names the environment variable that holds the management token. The troupe command
// reads the same variable. The token isn't a flag, because other users of the machine can read
// command lines.
const TokenVariable = "TROUPE_TOKEN"

// Token returns the management token that a service would use with the settings s: the setting
// management.token, or else the value of [TokenVariable]. It returns "" if there is neither.
func Token(s troupe.Settings) string {
	return cmp.Or(s.Management.Token, strings.TrimSpace(os.Getenv(TokenVariable)))
}

// Unshared is a setting that the nodes of a launcher can't share.
type Unshared struct {
	// Variable is the name of the setting's environment variable.
	Variable string
	// IsSet reports whether the user has set it.
	IsSet bool
	// Why explains the problem, and what to do instead.
	Why string
}

// CheckShared returns an error for each setting in s that can't apply to all nodes at once, and for
// each entry of more that is set. s holds what the launcher has read from its environment. The nodes
// inherit that environment, so their flags would silently override such a setting, or it would keep
// them from forming a cluster.
func CheckShared(s troupe.Settings, more ...Unshared) error {
	const (
		ownAddress = "each node needs an address of its own"
		bySeeds    = "these nodes join through seeds"
	)
	c := s.Cluster
	var errs []error
	for _, setting := range append([]Unshared{
		{"TROUPE_CLUSTER_LISTEN", c.Listen != "", ownAddress},
		{"TROUPE_CLUSTER_ADVERTISE", c.Advertise != "", ownAddress},
		{"TROUPE_CLUSTER_REMOTE_LISTEN", c.Remote.Listen != "", ownAddress},
		{"TROUPE_CLUSTER_REMOTE_ADVERTISE", c.Remote.Advertise != "", ownAddress},
		{"TROUPE_CLUSTER_ROLES", len(c.Roles) > 0, "the launcher assigns the roles"},
		{"TROUPE_CLUSTER_BOOTSTRAP", c.Bootstrap != nil, bySeeds},
		{"TROUPE_CLUSTER_DISCOVERY", c.Discovery == cluster.DiscoveryDatabase, bySeeds},
		{"TROUPE_CLUSTER_JOIN_LATER", c.JoinLater, bySeeds},
		{"TROUPE_SYSTEM_UID", s.System.UID != 0, "each process needs a uid of its own"},
	}, more...) {
		if setting.IsSet {
			errs = append(errs, fmt.Errorf("%s can't apply to all the nodes that the launcher starts, because %s: unset it, or start the nodes one by one (see -help)",
				setting.Variable, setting.Why))
		}
	}
	return errors.Join(errs...)
}
