package leasetest_test

import (
	"testing"

	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/lease/leasetest"
)

// One call runs the whole conformance suite against a lease store.
func Example() {
	var t *testing.T // in a real test, use the test's t
	test := func() {
		leasetest.Run(t, func(*testing.T) lease.Store { return lease.NewMemory() })
	}
	_ = test
}
