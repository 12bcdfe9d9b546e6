package breaker_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/actor/breaker"
)

func ExampleCall() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())

	warehouse := breaker.New(sys, breaker.Config{Name: "warehouse", MaxFailures: 2})
	order := func(context.Context) (string, error) { return "", errors.New("no connection") }
	for range 3 {
		_, err := breaker.Call(context.Background(), warehouse, order)
		var open *breaker.OpenError
		fmt.Println(errors.As(err, &open))
	}
	// Output:
	// false
	// false
	// true
}

func ExampleRetry() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())

	calls := 0
	answer, err := breaker.Retry(context.Background(), sys,
		breaker.RetryPolicy{Max: 5, Backoff: actor.Backoff{Min: time.Millisecond, Max: time.Second}},
		func(context.Context) (string, error) {
			calls++
			if calls < 3 {
				return "", errors.New("busy")
			}
			return "done", nil
		})
	fmt.Println(answer, err, calls)
	// Output: done <nil> 3
}

func ExampleNew() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())

	reader := breaker.New(sys, breaker.Config{Name: "card reader", MaxFailures: 2, ResetTimeout: time.Minute})
	pay := func(context.Context) (string, error) { return "", errors.New("no connection") }
	for range 3 {
		_, err := breaker.Call(context.Background(), reader, pay)
		var open *breaker.OpenError
		fmt.Println(reader.State(), errors.As(err, &open))
	}
	// Output:
	// closed false
	// open false
	// open true
}
