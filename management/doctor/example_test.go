package doctor_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/management/doctor"
)

func Example() {
	ctx, quiet := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Downing: downing.Off{}})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, f := range doctor.Examine(cl) {
		if f.Rule == "downing-off" {
			fmt.Println(f.Problem)
		}
	}
	// Output: cluster.downing is off, so an unreachable member stays: nobody can join or leave, and what ran on it starts nowhere else
}
