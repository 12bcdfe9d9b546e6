package remember

import (
	"context"
	"errors"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/sharding"
)

// InCluster remembers entities in the memory of the cluster's nodes, so it needs no database:
//
//	sharding.Config[Command]{Remember: remember.InCluster}
//
// It stands for the store that [Share] returns for the zero config, and both use the same data. Each
// node starts that store with the first type of entities that uses it.
var InCluster sharding.EntityStore = inCluster{}

type inCluster struct{}

// StoreFor returns the node's store. [sharding.Start] calls it, and uses only the result.
func (inCluster) StoreFor(cl *cluster.Cluster) (sharding.EntityStore, error) {
	return Share(cl, ddata.Config{})
}

var errNoCluster = errors.New("remember.InCluster works only as the value of sharding.Config.Remember; to wrap or call the store, use remember.Share")

func (inCluster) Open(context.Context, sharding.ShardID, actor.Epoch) ([]string, error) {
	return nil, errNoCluster
}

func (inCluster) Update(context.Context, sharding.ShardID, actor.Epoch, []string, []string) error {
	return errNoCluster
}
