package flow_test

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/streams/flow"
)

func Example() {
	var sender flow.Sender
	receiver := flow.NewReceiver(flow.Window{Elements: 4, Bytes: 1024})
	credit := receiver.Step(flow.Input{Kind: flow.Join}).Send[0]
	sender.Step(flow.Input{Kind: flow.Arrive, Frame: credit})
	fmt.Println("the producer may make", sender.Limit().Elements)

	batch := sender.Step(flow.Input{Kind: flow.Produce, Frame: flow.Frame{Count: 3, Size: 30}}).Send[0]
	receiver.Step(flow.Input{Kind: flow.Arrive, Frame: batch})
	credit = receiver.Step(flow.Input{Kind: flow.Consume}).Send[0]
	sender.Step(flow.Input{Kind: flow.Arrive, Frame: credit})
	fmt.Println("and now", sender.Limit().Elements)
	// Output:
	// the producer may make 4
	// and now 7
}
