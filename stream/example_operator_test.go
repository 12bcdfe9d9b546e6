package stream_test

import (
	"context"
	"fmt"
	"iter"
	"log"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/stream"
)

// Deposit is answered with the new balance.
type Deposit struct {
	actor.Returns[int]
	Account string
	Amount  int
}

type ledger struct{ balances map[string]int }

func (l ledger) Receive(ctx *actor.Context, d Deposit) {
	l.balances[d.Account] += d.Amount
	actor.Reply(ctx, d, l.balances[d.Account])
}

func ExampleAskEachByKey() {
	ctx := context.Background()
	sys, err := actor.NewSystem("bank", actor.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer sys.Stop(ctx)
	bank, err := actor.SpawnTyped(sys, "ledger", func() actor.Receiver[Deposit] { return ledger{map[string]int{}} })
	if err != nil {
		log.Fatal(err)
	}
	account := func(string) actor.Ref[Deposit] { return bank } // with sharding: accounts.Ref
	all := []Deposit{{Account: "ada", Amount: 1}, {Account: "ada", Amount: 2}, {Account: "ada", Amount: 3}}

	deposits := stream.Throttle(sys, stream.FromSeq(slices.Values(all)), stream.ThrottleConfig{Elements: 100})
	balances := stream.AskEachByKey(sys, deposits, stream.ParallelConfig{Parallelism: 32},
		func(d Deposit) string { return d.Account },
		func(d Deposit) actor.Ref[Deposit] { return account(d.Account) })
	batches := stream.Batch(sys, balances, stream.BatchConfig[int]{Size: 2, Within: time.Minute})
	for batch, err := range batches(ctx) {
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(batch)
	}
	// Output:
	// [1 3]
	// [6]
}

// keep is an ordinary iterator filter, such as a third-party library would provide.
func keep[T any](in iter.Seq2[T, error], wanted func(T) bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for v, err := range in {
			if (err != nil || wanted(v)) && !yield(v, err) {
				return
			}
		}
	}
}

func ExampleFlow() {
	ctx := context.Background()
	sys, err := actor.NewSystem("numbers", actor.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer sys.Stop(ctx)
	numbers := stream.FromSeq(slices.Values([]int{1, 2, 3, 4}))

	even := func(ctx context.Context) iter.Seq2[int, error] {
		return keep(numbers(ctx), func(n int) bool { return n%2 == 0 })
	}
	squares := stream.Parallel(sys, even, stream.ParallelConfig{}, func(_ context.Context, n int) (int, error) { return n * n, nil })
	for square, err := range squares(ctx) {
		fmt.Println(square, err)
	}
	// Output:
	// 4 <nil>
	// 16 <nil>
}
