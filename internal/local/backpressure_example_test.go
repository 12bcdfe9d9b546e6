package local_test

import (
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

func Example_backpressure() {
	var mu sync.Mutex
	var senders backpressure.Waiters
	timeout := func(f func()) actor.Timer { return time.AfterFunc(time.Hour, f) }

	mu.Lock()
	retry := senders.Wait(&mu, timeout) // the queue is full
	mu.Unlock()
	fmt.Println(retry.IsOpen())

	mu.Lock()
	waiting := senders.Release() // the queue has room
	mu.Unlock()
	backpressure.Open(waiting)
	fmt.Println(retry.IsOpen())
	// Output:
	// false
	// true
}
