package memnet_test

import (
	"fmt"

	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// end handles one end of a connection. It sends the strings from the channel say, and puts received
// data into heard.
type end struct {
	say   chan string
	heard chan string
	ended chan error
}

func newEnd() end {
	return end{say: make(chan string, 1), heard: make(chan string, 1), ended: make(chan error, 1)}
}

func (e end) Data(b []byte)    { e.heard <- string(b) }
func (e end) Closed(err error) { e.ended <- err }

func (e end) Outgoing() [][]byte {
	select {
	case text := <-e.say:
		return [][]byte{[]byte(text)}
	default:
		return nil
	}
}

// This example uses the transports directly, as package remote does internally. A cluster test
// instead sets each node's remote.Config.Transport to the result of Network.Node.
func Example() {
	net := memnet.New()
	a, b := newEnd(), newEnd()
	l, err := net.Node("b:1").Listen("b:1", func(c transport.Conn) { c.Start(b) })
	if err != nil {
		fmt.Println(err)
		return
	}
	defer l.Close()
	net.Node("a:1").Dial("b:1", func(c transport.Conn, err error) {
		if err != nil {
			fmt.Println(err)
			return
		}
		a.say <- "hello"
		c.Start(a)
		c.Flush()
	})
	fmt.Println(<-b.heard)
	net.Cut("a:1", "b:1")
	fmt.Println(<-a.ended)
	fmt.Println(<-b.ended)
	// Output:
	// hello
	// the network is cut between the two nodes
	// the network is cut between the two nodes
}
