package bootstrap

import (
	"context"
	"errors"
	"strings"
)

// Discovery finds contact points: the HTTP addresses at which nodes answer bootstrap probes.
type Discovery interface {
	// ContactPoints returns the addresses at which nodes answer bootstrap probes, as "host:port".
	// Each address must lead to a single node, not to a load balancer. The order doesn't matter,
	// and the list may be empty. ContactPoints may block, but must return when ctx is done: a call
	// that hangs prevents further lookups, and thus the formation of a cluster.
	ContactPoints(ctx context.Context) ([]string, error)
}

// DiscoveryFunc is a function that finds contact points; see [Discovery].
type DiscoveryFunc func(ctx context.Context) ([]string, error)

// ContactPoints calls f.
func (f DiscoveryFunc) ContactPoints(ctx context.Context) ([]string, error) { return f(ctx) }

// Static is a list of contact points that never changes.
type Static []string

// ParseStatic splits text into contact points at commas and white space. It is useful for
// environment variables: ParseStatic(os.Getenv("SHOP_CONTACT_POINTS")).
func ParseStatic(text string) Static {
	return strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(", \t\r\n", r) })
}

// ContactPoints returns s. It never fails.
func (s Static) ContactPoints(context.Context) ([]string, error) { return s, nil }

// FirstOf returns a Discovery that tries the given discoveries in order, and uses the first
// non-empty result. If there is none, the lookup returns the errors of the discoveries that failed.
// Each discovery has an equal share of [Config.LookupTimeout], so one that hangs leaves time for
// the next.
func FirstOf(all ...Discovery) Discovery {
	return DiscoveryFunc(func(ctx context.Context) ([]string, error) {
		var errs []error
		for _, d := range all {
			own, cancel := share(ctx, len(all))
			found, err := d.ContactPoints(own)
			cancel()
			if err == nil && len(found) > 0 {
				return found, nil
			}
			errs = append(errs, err)
		}
		return nil, errors.Join(errs...)
	})
}
