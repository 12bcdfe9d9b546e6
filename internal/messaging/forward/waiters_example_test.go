package forward_test

import (
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
)

func ExampleWaiters() {
	var mu sync.Mutex
	var senders forward.Waiters
	timeout := func(f func()) actor.Timer { return time.AfterFunc(time.Hour, f) }

	mu.Lock()
	retry := senders.Wait(&mu, timeout) // the queue is full
	mu.Unlock()
	fmt.Println(retry.IsOpen())

	mu.Lock()
	waiting := senders.Release() // the queue has room
	mu.Unlock()
	forward.OpenLatches(waiting)
	fmt.Println(retry.IsOpen())
	// Output:
	// false
	// true
}
