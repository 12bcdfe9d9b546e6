package membership

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Limits on the data that a joining node sends: the number of settings, the bytes in one setting,
// and the bytes in the cluster's name.
const (
	maxSettings    = 128
	maxSettingSize = 1024
	nameMax        = 128
)

// Config configures a [Core]. Self, Cluster and Rand are required; everything else has a
// default.
type Config struct {
	// Self is this node, with the address at which others reach it.
	Self Node
	// Cluster is the name of the cluster, 1 to 128 bytes. Nodes with different names never
	// join each other.
	Cluster string
	// Roles are the roles of this node: at most 32, each of at most 64 bytes.
	Roles []string
	// AppVersion is the version of the application on this node, for rolling
	// updates; see [CompareVersions] for its form. Default: none.
	AppVersion string
	// Seeds are the addresses to join through, including this node's own if it is a seed.
	// Only the node at the first address ever forms a cluster on its own, so every node
	// must list the same one first. More seeds make joining and restarting safer.
	Seeds []string
	// Settings are key-value pairs that are compared with the cluster's when this node joins. By
	// default, a key that both sides have must have the same value. At most 128 settings, each of
	// at most 1024 bytes.
	Settings []Setting
	// Checks maps keys of Settings to custom compatibility checks, which replace the default test
	// for equal values.
	Checks map[string]Check
	// Compatibility specifies what happens if this node's settings conflict with the cluster's.
	// Default: [Enforce].
	Compatibility Compatibility
	// Minimum is how many members must be present before any becomes Up.
	Minimum Minimum

	// ListenFor is how long the first seed waits after its start before it forms a cluster. If a
	// cluster already exists, its members probe the seed's address several times in that period,
	// and invite the seed to join. Default 300 ms; negative: no wait. A higher value delays the
	// first start of a cluster. With a lower value, or on a slow network, a second cluster may
	// form: see YieldFor.
	ListenFor time.Duration
	// YieldFor is the age below which a cluster stops at once when it meets an older cluster with
	// the same name, unless that cluster is fenced or much smaller. All its nodes stop with the
	// reason [Superseded], and join the other cluster when they restart. A cluster above this age
	// stops only after 30 s of contact. That delay protects it from an outdated node that has woken
	// from a pause, because such a node downs itself sooner. A cluster that the journal has fenced
	// stops at once. Default 10 s; negative: a cluster never stops for any of these reasons. See
	// also [Always]. The value must be the same on all nodes.
	YieldFor time.Duration
	// SeedTimeout is how long the first seed delays forming a cluster after enough seeds (see
	// FormQuorum) have answered that they are in no cluster. Default 2 s. There is no delay if
	// every other seed has given that answer or refused the connection. A higher value delays a
	// start with dead seeds; with a lower one, a slow seed may be overlooked.
	SeedTimeout time.Duration
	// FormQuorum is how many seeds, including the first, must say that they are in no
	// cluster before the first seed forms one without an answer from the rest. Default 0
	// means all of them: a second cluster then forms only if all seeds restart while they
	// are cut off from the other members; see YieldFor. With a lower value, a cluster can form
	// while the machine of a seed is dead, but a second one can form if that machine is
	// only cut off. With 1, the first seed goes ahead alone.
	FormQuorum int
	// CreatedAfter is the latest cluster formation time (State.Created) that a journal has seen. A
	// cluster formed by this node gets a later one, which makes its epochs newer than all earlier
	// ones, even if this node's clock is behind. Default 0: the clock alone decides.
	CreatedAfter int64
	// AskEvery is the time between two attempts to contact the seeds. Default 500 ms. A higher
	// value delays joining; a lower one causes more traffic while the seeds don't answer.
	AskEvery time.Duration
	// JoinTimeout is how long a node waits for the member it chose to admit it, before it
	// goes back to the seeds. Until then it repeats its request every AskEvery. Default
	// 5 s.
	JoinTimeout time.Duration

	// GiveUpAfter is how long a node tries to join, counted from its first attempt, before
	// it shuts down. Default 0: it never gives up. With a low value, a supervisor learns
	// of the problem sooner, but nodes that start before their seeds shut down needlessly.
	GiveUpAfter time.Duration

	// GossipEvery is the time between two rounds of gossip while some members haven't seen
	// the state. The time doubles when all have seen it, and is shorter when most haven't.
	// Default 500 ms. A higher value delays the repair of lost messages; a lower one
	// causes more idle traffic.
	GossipEvery time.Duration
	// PushEvery is the minimum time between two rounds of gossip after a change.
	// Default 50 ms. A higher value spreads changes more slowly; with a lower value, bursts of
	// changes cost more messages.
	PushEvery time.Duration
	// WeaklyUpAfter is how long joining members wait for convergence before the leader
	// makes them WeaklyUp. Default 7 s; negative: they always wait for convergence.
	WeaklyUpAfter time.Duration
	// TombstoneAfter is the age at which a tombstone may be cleared, provided that every
	// member has seen the removal. Default 10 min. A higher value makes the state grow
	// when many nodes come and go; with a lower one, a message that was delayed for longer
	// could bring back a removed member.
	TombstoneAfter time.Duration
	// ExitTimeout is how long a node that has finished exiting waits for its removal.
	// Default 3 s. A higher value delays the exit while the cluster has problems; with a
	// lower one, the removal more often depends on the failure detector.
	ExitTimeout time.Duration

	// Rand is the core's source of randomness. Nothing else may use it.
	Rand *rand.Rand
}

// withDefaults returns a copy of c with all defaults filled in, or an error if c is
// invalid.
func (c Config) withDefaults() (Config, error) {
	if err := c.Validate(); err != nil {
		return c, err
	}
	c.Roles, _ = validRoles(c.Roles)
	c.Seeds = slices.Clone(c.Seeds)
	c.Settings = slices.Clone(c.Settings)
	slices.SortFunc(c.Settings, compareSettings)
	c.ListenFor = max(cmp.Or(c.ListenFor, 300*time.Millisecond), 0)
	c.YieldFor = cmp.Or(c.YieldFor, 10*time.Second)
	c.SeedTimeout = cmp.Or(c.SeedTimeout, 2*time.Second)
	c.AskEvery = cmp.Or(c.AskEvery, 500*time.Millisecond)
	c.JoinTimeout = cmp.Or(c.JoinTimeout, 5*time.Second)
	c.GossipEvery = cmp.Or(c.GossipEvery, 500*time.Millisecond)
	c.PushEvery = cmp.Or(c.PushEvery, 50*time.Millisecond)
	c.WeaklyUpAfter = cmp.Or(c.WeaklyUpAfter, 7*time.Second)
	c.TombstoneAfter = cmp.Or(c.TombstoneAfter, 10*time.Minute)
	c.ExitTimeout = cmp.Or(c.ExitTimeout, 3*time.Second)
	return c, nil
}

// Validate returns an error that names every invalid field and the values it accepts.
func (c Config) Validate() error {
	var errs []error
	if err := ValidAddr(c.Self.Addr); err != nil {
		errs = append(errs, fmt.Errorf("Self: %w", err))
	}
	if c.Self.UID == 0 {
		errs = append(errs, errors.New("Self: UID is 0: draw a random one for every start"))
	}
	if c.Cluster == "" || len(c.Cluster) > nameMax {
		errs = append(errs, fmt.Errorf("Cluster %q: want a name of 1 to %d bytes", c.Cluster, nameMax))
	}
	if _, err := validRoles(c.Roles); err != nil {
		errs = append(errs, fmt.Errorf("Roles: %w", err))
	}
	if err := ValidVersion(c.AppVersion); err != nil {
		errs = append(errs, fmt.Errorf("AppVersion: %w", err))
	}
	if err := ValidSeeds(c.Seeds); err != nil {
		errs = append(errs, fmt.Errorf("Seeds: %w", err))
	}
	if c.Compatibility > Ignore {
		errs = append(errs, fmt.Errorf("Compatibility %d: want Enforce, Warn or Ignore", c.Compatibility))
	}
	errs = append(errs, c.settingErrors()...)
	if c.FormQuorum < 0 || c.FormQuorum > max(len(c.Seeds), 1) {
		errs = append(errs, fmt.Errorf("FormQuorum %d: want 0 to %d, the number of seeds", c.FormQuorum, len(c.Seeds)))
	}
	if c.CreatedAfter < 0 || c.CreatedAfter > maxCreated {
		errs = append(errs, fmt.Errorf("CreatedAfter %d: want 0 to %d", c.CreatedAfter, int64(maxCreated)))
	}
	if c.Rand == nil {
		errs = append(errs, errors.New("Rand is nil: pass a source of random numbers"))
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"SeedTimeout", c.SeedTimeout}, {"AskEvery", c.AskEvery}, {"JoinTimeout", c.JoinTimeout}, {"GiveUpAfter", c.GiveUpAfter},
		{"GossipEvery", c.GossipEvery}, {"PushEvery", c.PushEvery},
		{"TombstoneAfter", c.TombstoneAfter}, {"ExitTimeout", c.ExitTimeout},
	} {
		if d.value < 0 {
			errs = append(errs, fmt.Errorf("%s %v: want a positive time, or 0 for the default", d.name, d.value))
		}
	}
	return errors.Join(errs...)
}

// ValidSeeds returns an error if an address is invalid or listed twice.
func ValidSeeds(seeds []string) error {
	var errs []error
	for i, s := range seeds {
		if err := ValidAddr(s); err != nil {
			errs = append(errs, err)
		}
		if slices.Contains(seeds[:i], s) {
			errs = append(errs, fmt.Errorf("%q is listed twice", s))
		}
	}
	return errors.Join(errs...)
}

func (c Config) settingErrors() (errs []error) {
	if len(c.Settings) > maxSettings {
		errs = append(errs, fmt.Errorf("Settings: %d of them, at most %d are allowed", len(c.Settings), maxSettings))
	}
	for _, s := range c.Settings {
		if s.Key == "" || len(s.Key)+len(s.Value) > maxSettingSize {
			errs = append(errs, fmt.Errorf("Settings: %q: want a key, and at most %d bytes", s.Key, maxSettingSize))
		}
	}
	return errs
}
