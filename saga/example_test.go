package saga_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/saga"
)

// Order is the state of a checkout.
type Order struct {
	Item     string
	Price    int
	Approver string
}

// Approval is the signal that approves an order. Its value is the approver's name.
const Approval saga.Signal[string] = "approval"

func reserve(_ context.Context, call saga.Call, o *Order) error {
	fmt.Println("reserve", o.Item, "with the key", call.Key)
	return nil
}

func release(_ context.Context, call saga.Call, _ *Order) error {
	fmt.Println("release", call.ActionKey)
	return nil
}

func charge(_ context.Context, _ saga.Call, o *Order) error {
	if o.Price > 100 {
		return saga.Permanent(errors.New("card declined"))
	}
	return nil
}

func approve(o *Order, by string) error {
	o.Approver = by
	return nil
}

// A checkout reserves an item and waits for an approval. The card is declined, so the item is released.
func Example() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"}) // a cluster of one
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Leave(ctx)
	journal, reminders := &persistence.Memory{}, &reminder.Memory{} // in production a database

	checkouts, err := saga.Start(cl, saga.Config[Order]{
		Name: "checkout", Journal: journal, Reminders: reminders, Deadline: 7 * 24 * time.Hour,
		Steps: []saga.Step[Order]{
			{Name: "reserve", Do: reserve, Compensate: release},
			saga.Await(Approval, 48*time.Hour, approve),
			{Name: "charge", Do: charge, Timeout: 10 * time.Second, Retry: saga.Retry{Attempts: 5}},
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	err = checkouts.Begin(ctx, "17", Order{Item: "piano", Price: 900})
	if err == nil {
		err = saga.Send(ctx, checkouts, "17", Approval, "sales")
	}
	if err != nil {
		fmt.Println(err)
		return
	}
	order, err := checkouts.Wait(ctx, "17")
	fmt.Println(order.Approver, errors.Is(err, saga.ErrCompensated))
	fmt.Println(err)
	// Output:
	// reserve piano with the key checkout/17/reserve
	// release checkout/17/reserve
	// sales true
	// wait for saga checkout "17": compensated: step "charge": card declined
}
