package clustermetrics

import (
	"cmp"
	"fmt"
	"time"
)

// Config configures the load metrics of a node. The zero value is suitable for production.
type Config struct {
	// Role is the role of the nodes that measure their load, or empty for all nodes. Start fails on
	// a node that lacks the role.
	Role string
	// Every is the interval between samples of this node's load. After each sample, the node sends
	// the loads that it knows to some other nodes. Default 1 s. A higher value reduces the traffic,
	// but routers see the effect of their decisions later: at 3 s or more, work oscillates between
	// nodes that are all almost fully loaded.
	Every time.Duration
	// HalfLife is the age at which a sample has half its original weight in the moving averages.
	// Default 12 s. With a higher value, a short burst matters less. With a lower one, routers
	// react sooner, but work is more likely to oscillate between nodes.
	HalfLife time.Duration
	// Sample measures the fractions of CPU time and of memory that are in use, each from 0 to 1. If
	// it can't measure one of them, it returns 0 for that one, and an error. If it can measure
	// neither, the sample is ignored; a node without any samples receives an average share of the
	// work. Sample runs on its own goroutine, and is never called concurrently. The node's metrics
	// don't change until it returns. Default: what the operating system, the container and Go's
	// runtime report. Simulations must supply their own function.
	Sample func() (cpu, memory float64, err error)
}

const everyMin = 10 * time.Millisecond

func (c Config) every() time.Duration    { return cmp.Or(c.Every, time.Second) }
func (c Config) halfLife() time.Duration { return cmp.Or(c.HalfLife, 12*time.Second) }

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	switch {
	case c.Every < 0 || c.Every > 0 && c.Every < everyMin:
		return fmt.Errorf("Every is %v; choose at least %v, or 0 for the default", c.Every, everyMin)
	case c.HalfLife < 0:
		return fmt.Errorf("HalfLife is %v; it can't be negative", c.HalfLife)
	}
	return nil
}
