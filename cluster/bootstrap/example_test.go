package bootstrap_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
)

// A program that already has an HTTP server can serve the bootstrap endpoint from that server.
func Example() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Println(err)
		return
	}

	cl, err := cluster.Open(sys, cluster.Config{Listen: "127.0.0.1:0", Bootstrap: bootstrap.Config{
		Discovery: bootstrap.Static{l.Addr().String()}, // all contact points; here there is one
		Required:  1,
		// With the default timings, this example would take six seconds.
		StableMargin: 400 * time.Millisecond, LookupEvery: 100 * time.Millisecond, LookupTimeout: 100 * time.Millisecond,
		ProbeEvery: 90 * time.Millisecond, ProbeTimeout: 90 * time.Millisecond,
	}})
	if err != nil {
		fmt.Println(err)
		return
	}
	mux := http.NewServeMux()
	mux.Handle(bootstrap.Path, bootstrap.Of(cl))
	server := &http.Server{Handler: mux, ReadTimeout: time.Second}
	go func() { _ = server.Serve(l) }()
	defer server.Close()

	if err := sys.Wait(ctx, cl.Up()); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println("members:", len(cl.Members()))
	// Output: members: 1
}

// Each node registers its address in etcd, and discovers the other nodes there.
func ExampleEtcd() {
	sys, err := actor.NewSystem("shop", actor.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	etcd := &bootstrap.Etcd{Prefix: "/shop/contact-points/", Endpoints: []string{"http://10.0.0.1:2379", "http://10.0.0.2:2379"}}
	err = etcd.Register(sys, "10.0.0.4:8558")
	if err != nil {
		fmt.Println(err)
		return
	}
	_, err = cluster.Start(context.Background(), sys, cluster.Config{
		Listen:    "10.0.0.4:2551",
		Bootstrap: bootstrap.Config{Discovery: etcd, Listen: "10.0.0.4:8558"},
	})
	if err != nil {
		fmt.Println(err)
	}
}
