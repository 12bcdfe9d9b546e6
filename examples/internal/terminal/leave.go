package terminal

import (
	"io"
	"os"
	"time"

	"github.com/troupe-go/troupe/cluster"
)

// farewell is how long a node may take to leave.
const farewell = 20 * time.Second

// LeaveAtEOF makes the node leave the cluster when its standard input ends. It returns at once.
func LeaveAtEOF(cl *cluster.Cluster) {
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cl.System().BeginStop("the terminal was closed")
		<-time.After(farewell)
		os.Exit(1) // nobody could stop a node that can't leave and keeps trying
	}()
}
