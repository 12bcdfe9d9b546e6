package etcd_test

import (
	"context"
	"fmt"
	"net/http/httptest"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/etcd"
)

// Only one of two owners gets the lease.
func Example() {
	server := httptest.NewServer(newMember()) // a fake etcd server
	defer server.Close()
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("office", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()

	store, err := etcd.New(etcd.Config{Endpoints: []string{server.URL}})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer store.Close()
	ann, _ := lease.New(sys, store, lease.Settings{Name: "stamp", Owner: "ann"})
	bob, _ := lease.New(sys, store, lease.Settings{Name: "stamp", Owner: "bob"})
	token, err := ann.Acquire(ctx, nil)
	fmt.Println("ann:", token, err)
	_, err = bob.Acquire(ctx, nil)
	fmt.Println("bob:", err)
	_ = ann.Release(ctx)
	// Output:
	// ann: 1 <nil>
	// bob: acquire lease stamp: lease is held by another: ann
}
