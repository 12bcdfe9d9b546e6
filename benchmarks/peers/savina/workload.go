package savina

import "github.com/troupe-go/troupe/actor"

// Workload is an actor program whose length depends on a size n.
type Workload struct {
	// Name identifies the workload in both languages.
	Name string
	// Size is the value of n in a full measurement.
	Size int
	// Counts describes what n counts.
	Counts string

	// start spawns the actors, sends their first messages, and returns how many results they will
	// report.
	start func(ctx *actor.Context, n int) (reports int)
	// want returns the correct sum of those results.
	want func(n int) int
}

// Workloads returns all workloads. Savina.java lists the same names in the same order.
func Workloads() []Workload {
	return []Workload{
		{"ping-pong", 1_000_000, "round trips", pingPong, times(1)},
		{"counting", 4_000_000, "messages to one actor", counting, times(1)},
		{"fj-through", 60_000, "messages to each of 60 actors", forkJoinThroughput, times(forkJoinWorkers)},
		{"fj-create", 200_000, "short-lived actors", forkJoinCreation, times(1)},
		{"fibonacci", 121_393, "leaves in a tree of calls", fibonacci, wantFibonacci},
		{"thread-ring", 2_000_000, "hops in a ring", threadRing, times(1)},
		{"chameneos", 500_000, "meetings", chameneos, times(2)},
		{"big", 10_000, "pings from each of 120 actors", big, times(bigActors)},
		{"dictionary", 50_000, "requests from each of 20 clients", dictionary, times(dictionaryClients)},
		{"buffer", 10_000, "items from each of 40 producers", boundedBuffer, wantBuffer},
		{"philosophers", 10_000, "meals for each of 20 philosophers", philosophers, times(seats)},
		{"barber", 5_000, "customers", sleepingBarber, times(1)},
		{"smokers", 200_000, "cigarettes", cigaretteSmokers, times(1)},
		{"logistic-map", 100_000, "terms of each of 10 series", logisticMap, wantLogisticMap},
		{"banking", 50_000, "transfers", banking, wantBanking},
		{"cobweb", 150_000, "nodes of a tree", cobwebbedTree, wantCobweb},
		{"radix-sort", 100_000, "numbers to sort", radixSort, wantRadixSort},
		{"sieve", 100_000, "numbers to search for primes", sieve, wantSieve},
	}
}

// times returns the want function of a workload whose result is factor times its size.
func times(factor int) func(int) int { return func(n int) int { return factor * n } }
