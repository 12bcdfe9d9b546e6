package management_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/management"
)

// A load balancer asks for the health of a node.
func Example() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}

	// Port 0 selects a free port. The default is 8558.
	server, err := management.Start(cl, management.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}
	answer, err := http.Get("http://" + server.Addr() + "/ready")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	fmt.Print(answer.Status, " ", string(text), err)
	http.DefaultClient.CloseIdleConnections()
	// Output: 200 OK OK
	// <nil>
}

// A program adds its own metrics to those of Troupe.
func ExampleConfig_metrics() {
	var orders atomic.Int64
	cfg := management.Config{Metrics: func() []management.Metric {
		return []management.Metric{{
			Name: "shop_orders_total", Help: "Orders that were placed.", Counter: true,
			Samples: []management.Sample{{Value: float64(orders.Load()), Labels: []string{"channel", "web"}}},
		}}
	}}
	orders.Add(3)
	fmt.Println(cfg.Validate(), cfg.Metrics()[0].Samples[0].Value)
	// Output: <nil> 3
}

// In Kubernetes, a node forms its cluster by finding the pods that match a label selector, and
// contacting their management ports.
func Example_kubernetes() {
	sys, err := actor.NewSystem("shop", actor.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	cl, err := cluster.Open(sys, cluster.Config{
		Listen: net.JoinHostPort(os.Getenv("POD_IP"), "2551"),
		Bootstrap: bootstrap.Config{
			Discovery: bootstrap.Kubernetes{Selector: "app=shop"},
			Required:  2, // a majority of 3 replicas
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	_, err = management.Start(cl, management.Config{Listen: ":8558"})
	if err != nil {
		fmt.Println(err)
	}
}
