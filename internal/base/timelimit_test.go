package base_test

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/internal/base/ending"
)

func Example_timelimit() {
	var virtual time.Time
	now := func() time.Time { return virtual }
	fmt.Println(ending.TimeLeft(context.Background(), time.Now()))
	ctx := ending.WithTimeLimit(context.Background(), now, 5*time.Second)
	virtual = virtual.Add(2 * time.Second)
	fmt.Println(ending.TimeLeft(ending.WithTimeLimit(ctx, now, time.Minute), time.Now()))
	// Output:
	// 0s false
	// 3s true
}
