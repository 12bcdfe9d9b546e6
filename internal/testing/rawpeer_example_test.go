package testing_test

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/rawpeer"
	"github.com/troupe-go/troupe/remote"
)

// The example connects to a node with the right secret and with a wrong one.
func Example_rawpeer() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("town", actor.Config{Logger: &quiet})
	if err != nil {
		panic(err)
	}
	defer sys.Stop(context.Background()) //nolint:errcheck // only an example
	secret, err := remote.NewSecret([]byte("what all nodes of the town know"))
	if err != nil {
		panic(err)
	}
	node, err := remote.Start(sys, remote.Config{Secrets: []remote.Secret{secret}})
	if err != nil {
		panic(err)
	}

	for _, words := range []string{"what all nodes of the town know", "a wrong guess"} {
		conn, err := net.DialTimeout("tcp", node.Addr(), 10*time.Second)
		if err != nil {
			panic(err)
		}
		kind, err := rawpeer.Prove(conn, rawpeer.Greeting{
			Version: 1, Stream: 1, System: "town", Addr: "127.0.0.1:1", To: node.Addr(), UID: 7, Features: 1,
		}, words)
		fmt.Println(kind == rawpeer.KindWelcome, kind == rawpeer.KindRefusal, err)
		_ = conn.Close()
	}
	// Output:
	// true false <nil>
	// false true <nil>
}
