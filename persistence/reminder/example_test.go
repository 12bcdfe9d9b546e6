package reminder_test

import (
	"context"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
)

// Command is a message to an invoice.
type Command interface{ isCommand() }

type (
	// Send sends the invoice to the customer.
	Send struct {
		actor.Returns[bool]
		PayUntil time.Time
	}
	// Overdue is the reminder that an invoice receives when its payment deadline has passed.
	Overdue struct{ reminder.Delivery }
)

func (Send) isCommand()    {}
func (Overdue) isCommand() {}

// Invoice is an entity.
type Invoice struct {
	id        string
	reminders *reminder.Service[Command]
	told      chan<- string
}

// Receive handles a command.
func (i *Invoice) Receive(ctx *actor.Context, command Command) {
	switch m := command.(type) {
	case Send:
		err := i.reminders.Set(ctx, reminder.Reminder{Entity: i.id, Name: "overdue", At: m.PayUntil})
		if err != nil {
			ctx.Reply(actor.Failure{Err: err})
			return
		}
		actor.Reply(ctx, m, true)
	case Overdue:
		i.told <- i.id + " is " + m.Name
		actor.Reply(ctx, m, reminder.Done{})
	}
}

// An invoice that isn't paid in time reminds the customer.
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

	reminders, err := reminder.New(sys, reminder.Config[Command]{
		Name: "invoice", Store: &reminder.Memory{}, // in production a reminder.SQL
		Message: func(d reminder.Delivery) Command { return Overdue{d} },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	told := make(chan string)
	invoices, err := sharding.Start(cl, sharding.Config[Command]{
		Name: "invoice",
		New: func(e *sharding.Entity) actor.Receiver[Command] {
			return &Invoice{id: e.ID(), reminders: reminders, told: told}
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	if err := reminders.Start(cl, invoices.Ref); err != nil {
		fmt.Println(err)
		return
	}

	_, err = actor.Ask(ctx, invoices.Ref("2026-17"), Send{PayUntil: time.Now().Add(time.Millisecond)})
	fmt.Println(err)
	fmt.Println(<-told)
	// Output:
	// <nil>
	// 2026-17 is overdue
}
