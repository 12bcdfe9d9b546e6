// Package scenarios contains only tests. They run Troupe's components together in the simulator,
// under crashes, partitions and other faults, and check the guarantees of the library. The comment
// of each test describes its scenario.
//
// The tests accept the flags of [github.com/troupe-go/troupe/testkit/simtest.Run], such as
// -sim.seeds. The folder testdata/seeds lists seeds that have failed before.
//
// Start reading with cluster_test.go, then sharding_test.go. The scenario in market_test.go runs
// all components at once.
package scenarios
