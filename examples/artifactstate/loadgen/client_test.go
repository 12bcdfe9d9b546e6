package loadgen

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARetryGoesToAnotherEndpointEvenIfThatEndpointIsInBackoff(t *testing.T) {
	c := newClient(Config{Targets: []string{"http://a", "http://b"}})
	for _, e := range c.endpoints {
		e.backoffUntil.Store(math.MaxInt64)
	}
	for range 4 {
		require.Same(t, c.endpoints[1], c.pick(c.endpoints[0]))
	}
}
