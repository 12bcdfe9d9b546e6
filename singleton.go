package troupe

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/singleton"
)

// Singleton starts an actor that runs on one node of the cluster at a time, and returns a ref that
// reaches the actor wherever it runs; see package singleton. Call Singleton on every node that
// sends to the actor; a Role in the config limits which nodes run it. For an actor that needs its
// epoch, pass nil as newActor and set NewWithEpoch in the config.
func Singleton[M any](n *Node, name string, newActor func() actor.Receiver[M], cfg ...singleton.Config[M]) (actor.Ref[M], error) {
	c, err := componentConfig(n, cfg)
	if err == nil {
		err = checkName(name, c.Name)
	}
	if err != nil {
		return actor.Ref[M]{}, fmt.Errorf("singleton %q: %w", name, err)
	}
	c.Name = name
	if newActor != nil {
		c.New = newActor
	}
	return singleton.Start(n.cluster, c)
}
