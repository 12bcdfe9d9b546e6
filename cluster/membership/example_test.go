package membership_test

import (
	"fmt"

	"github.com/troupe-go/troupe/cluster/membership"
)

// A program gets its view from cluster.Cluster.State. This one is assembled, as in a test: a can't
// reach b, which is the oldest member.
func Example() {
	a, b := membership.Node{Addr: "10.0.0.1:2551", UID: 0xa3f0}, membership.Node{Addr: "10.0.0.2:2551", UID: 0x17}
	state := membership.Assemble(1, []membership.Member{
		{Node: a, Status: membership.Up, UpNumber: 2},
		{Node: b, Status: membership.Up, UpNumber: 1},
	}, [2]membership.Node{a, b})
	view := membership.ViewOf(state, a)

	leader, _ := view.Leader()
	oldest, _ := view.Oldest("")
	fmt.Println("leader:", leader)
	fmt.Println("oldest:", oldest)
	fmt.Println("unreachable:", view.Unreachable())
	// Output:
	// leader: 10.0.0.1:2551#a3f0 up
	// oldest: 10.0.0.2:2551#17 up
	// unreachable: [10.0.0.2:2551#17 up]
}
