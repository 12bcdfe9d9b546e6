package etcdv3_test

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease/etcdv3"
)

// A lease in etcd decides which side of a partition survives.
func Example() {
	store, err := etcdv3.New(etcdv3.Config{Endpoints: []string{"etcd-0:2379", "etcd-1:2379", "etcd-2:2379"}})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()
	cfg := cluster.Config{Downing: downing.LeaseMajority{}, Lease: cluster.Lease{Store: store}}
	fmt.Printf("%T\n", cfg.Lease.Store)
	// Output: *etcdv3.Store
}
