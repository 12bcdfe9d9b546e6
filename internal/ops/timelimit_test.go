package ops_test

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/ops/timelimit"
)

func Example_timelimit() {
	var virtual time.Time
	now := func() time.Time { return virtual }
	fmt.Println(timelimit.Left(context.Background(), time.Now()))
	ctx := timelimit.With(context.Background(), now, 5*time.Second)
	virtual = virtual.Add(2 * time.Second)
	fmt.Println(timelimit.Left(timelimit.With(ctx, now, time.Minute), time.Now()))
	// Output:
	// 0s false
	// 3s true
}
