package membership

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRefusedSaysThatNoNodeRunsAtASeed(t *testing.T) {
	w := newWorld(t, 1)
	x := w.start("x", "a")
	w.cut(true, []string{"x"}, []string{"a"})
	w.run(time.Second)
	w.step(x, Refused{Addr: addrOf("a")})
	require.Contains(t, x.core.JoinPending(), "a:2551 refuses the connection")
}

func TestWithoutObserversKeepsRecordsAboutThem(t *testing.T) {
	a, b := Node{"a:1", 1}, Node{"b:1", 2}
	both := Reachability{}.Change(a, b, Unreachable).Change(b, a, Unreachable)
	require.Equal(t, Reachability{}.Change(b, a, Unreachable), both.WithoutObservers(func(n Node) bool { return n == a }))
	require.Len(t, both.Records(), 2)
}
