package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// Limits on the data that a joining node sends: the number of settings, the bytes in one setting,
// and the bytes in the cluster's name.
const (
	maxSettings    = 128
	maxSettingSize = 1024
	nameMax        = 128
)

// withDefaults returns a copy of c with all defaults filled in, or an error if c is
// invalid.
func withDefaults(c membership.Config) (membership.Config, error) {
	if err := Validate(c); err != nil {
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
func Validate(c membership.Config) error {
	var errs []error
	if err := memberdata.ValidAddr(c.Self.Addr); err != nil {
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
	if err := memberdata.ValidVersion(c.AppVersion); err != nil {
		errs = append(errs, fmt.Errorf("AppVersion: %w", err))
	}
	if err := ValidSeeds(c.Seeds); err != nil {
		errs = append(errs, fmt.Errorf("Seeds: %w", err))
	}
	if c.Compatibility > membership.Ignore {
		errs = append(errs, fmt.Errorf("Compatibility %d: want Enforce, Warn or Ignore", c.Compatibility))
	}
	errs = append(errs, settingErrors(c)...)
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
		if err := memberdata.ValidAddr(s); err != nil {
			errs = append(errs, err)
		}
		if slices.Contains(seeds[:i], s) {
			errs = append(errs, fmt.Errorf("%q is listed twice", s))
		}
	}
	return errors.Join(errs...)
}

func settingErrors(c membership.Config) (errs []error) {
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
