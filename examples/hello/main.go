// Command hello is the smallest useful program: one actor, three messages.
package main

import (
	"context"
	"fmt"
	"log"

	"github.com/troupe-go/troupe/actor"
)

// Message is the protocol of the greeter: [Hello] or [HowMany].
type Message interface{ actor.Protocol[Message] }

// Hello is a message without an answer.
type Hello struct {
	actor.MessageOf[Message]
	Name string
}

// HowMany is a request whose answer is an int.
type HowMany struct {
	actor.MessageOf[Message]
	actor.Returns[int]
}

// Greeter is an actor. Other code reaches its state only by sending messages.
type Greeter struct{ greeted int }

// Receive handles one message at a time, so greeted needs no lock.
func (g *Greeter) Receive(ctx *actor.Context, msg Message) {
	switch m := msg.(type) {
	case Hello:
		g.greeted++
		fmt.Println("hello,", m.Name)
	case HowMany:
		actor.Reply(ctx, m, g.greeted)
	}
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	sys, err := actor.NewSystem("hello", actor.Config{})
	if err != nil {
		return err
	}
	greeter, err := actor.SpawnTyped(sys, "greeter", func() actor.Receiver[Message] { return &Greeter{} })
	if err != nil {
		return err
	}
	greeter.Tell(Hello{Name: "Ada"}) // returns at once
	greeter.Tell(Hello{Name: "Bert"})
	n, err := actor.Call(ctx, greeter, HowMany{}) // waits for the answer; n is an int
	if err != nil {
		return err
	}
	fmt.Println("greeted:", n)
	return sys.Stop(ctx)
}
