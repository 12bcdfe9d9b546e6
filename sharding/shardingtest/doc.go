// Package shardingtest provides conformance tests for implementations of sharding.StateStore.
//
// # Usage
//
// A store's test is one call of [StateStore]. The kit doesn't know your state's type, so you also
// supply the states:
//
//	func TestCarts(t *testing.T) {
//		shardingtest.StateStore(t,
//			func(t testing.TB) sharding.StateStore[Cart] { return open(t) },
//			func(n int) *Cart { return &Cart{Items: map[string]int{"tea": n}} })
//	}
//
// # Guarantees
//
// A store that passes fulfils the contract of sharding.StateStore as far as one open store can show
// it. The kit doesn't check that a state survives a crash of the store's server. A failing check
// names the broken rule. The checks of concurrent calls provoke real races, so a faulty store may
// occasionally pass them.
//
// # Duties
//
// The function that opens a store must return an empty store every time, and register its own
// cleanup. Give the store the pool size that it has in production, because one check makes as many
// concurrent calls as a host does.
//
// Set every field in the states that you supply. The kit can't notice that a store loses a field
// which is always zero.
package shardingtest
