package main

import (
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-go/troupe"
)

// main is that of the example with a client id for each process, and with shorter sessions, which shorten the drill.
func main() {
	s := &service{client: []kgo.Opt{
		kgo.ClientID(fmt.Sprint("process-", os.Getpid())), kgo.SessionTimeout(3 * time.Second), kgo.HeartbeatInterval(300 * time.Millisecond),
	}}
	troupe.Main("payments", s.options(), s.setup)
}
