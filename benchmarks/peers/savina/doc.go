// Package savina holds 18 workloads of the Savina benchmark suite for Troupe. The Java files in this
// folder have the same actors and messages for Apache Pekko. To compare the two, run:
//
//	go run ./benchmarks/peers -savina
//
// The suite is the work of Shams Imam and Vivek Sarkar: "Savina - An Actor Benchmark Suite", AGERE
// 2014. The programs here were written anew. Their sizes differ from the suite's, most of them
// compute less for each message, and the sieve has more actors, so their times can't be compared
// with published ones.
//
// These 12 of the suite's 30 workloads are missing. Most of them mainly measure computation. The
// names in parentheses are those of the suite's packages.
//
//   - concurrent sorted linked list (concsll)
//   - all-pairs shortest path (apsp)
//   - A* search (astar)
//   - bitonic sort (bitonicsort)
//   - online facility location (facloc)
//   - filter bank (filterbank)
//   - first k solutions of N queens (nqueenk)
//   - precise computation of pi (piprecision)
//   - quicksort (quicksort)
//   - recursive matrix multiplication (recmatmul)
//   - successive over-relaxation (sor)
//   - trapezoidal approximation (trapezoid)
//
// [Workloads] lists the workloads, and [Workload.Run] times one of them and checks its result.
package savina

// Each workload has a start function, which runs in the handler of a root actor. It spawns the
// workload's actors as children of the root, and returns how many results they will report. The
// root adds up those results and stops, which also stops all other actors. Run compares the sum
// with a value that it has computed without actors.
//
// The comparison is only fair while both languages run the same program, so change a Go file and
// the Java file of the same name together. Savina.java corresponds to workload.go and run.go, and
// Base.java to actors.go.
//
// Start reading with workload.go, then run.go and micro.go.
