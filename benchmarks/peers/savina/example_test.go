package savina_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/peers/savina"
)

func ExampleWorkload_Run() {
	sys, err := actor.NewSystem("savina", actor.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(context.Background()) }()

	pingPong := savina.Workloads()[0]
	sample, err := pingPong.Run(sys, 1000)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(pingPong.Name, "had the correct result and", sample.Retries, "retries")
	// Output: ping-pong had the correct result and 0 retries
}
