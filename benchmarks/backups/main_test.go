package main

import (
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
)

func TestMain(m *testing.M) { os.Exit(pgtest.Tests{M: m}.Run()) }

// The three nodes share this process and each caller sends only a few commands, so the figures mean
// nothing. A run fails if an entity's count differs from the number of answers.
func TestEveryContenderRunsWithBothKindsOfState(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the benchmark reads the processor time from /proc")
	}
	all, contenders, err := selected("1MB,100kB-cards,1x1")
	require.NoError(t, err)
	for _, w := range all {
		for _, c := range contenders {
			t.Run(w.state+"/"+c, func(t *testing.T) {
				t.Parallel()
				got := measureOnce(t, setup{workload: w, contender: c})
				require.Len(t, got, 5)
				require.Positive(t, got[commandsPerSecond])
				require.Positive(t, got[allocations])
				if c == backups {
					require.Positive(t, got[bytesBetweenHosts])
				}
			})
		}
	}
}

func measureOnce(t *testing.T, s setup) compare.Figures {
	if usesDatabase(s.contender) {
		s.database = pgtest.Database(t)
	}
	var last *node
	for i := range hostCount + 1 {
		s.isHost = i < hostCount
		n, err := startNode(s)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, n.stop()) })
		last, s.hosts = n, append(s.hosts, n.cluster.Self().Addr)
	}
	got, err := last.measure(0)
	require.NoError(t, err)
	return got
}

func TestEachStateHasTheSizeOfItsName(t *testing.T) {
	for _, w := range workloads() {
		registry := codec.NewRegistry()
		require.NoError(t, codec.Register[state](registry, "state", codec.MaxSize(2*w.stateBytes+1000)))
		_, encoded, err := registry.Encode(codec.Scope{}, nil, state{}.changed(w))
		require.NoError(t, err)
		require.InDelta(t, w.stateBytes, len(encoded), float64(30+w.stateBytes/20), w.state)
	}
}

func TestOnlySelectsStatesCallersAndContenders(t *testing.T) {
	all, contenders, err := selected("")
	require.NoError(t, err)
	require.Len(t, all, 11)
	require.Len(t, contenders, 6)

	all, contenders, err = selected("1MB,durable,64x1,100B,backups")
	require.NoError(t, err)
	require.Equal(t, []workload{{"100B", 100, false, 64, 1}, {"1MB", 1_000_000, false, 64, 1}}, all)
	require.Equal(t, []string{backups, durable}, contenders)

	all, contenders, err = selected("5MB-cards")
	require.NoError(t, err)
	require.Equal(t, []string{plain, backups, early}, all[0].among(contenders), "no store accepts a state of that size")

	_, _, err = selected("1MB,2x2")
	require.EqualError(t, err, `-only: there is no "2x2": choose from 100B, 10kB, 1MB, 100kB-cards, 5MB-cards, 1x1, 64x1, 64x64, plain, backups, early, durable, saved, behind`)
}

func TestTheTableShowsTheMedians(t *testing.T) {
	samples := compare.Samples{
		commandsPerSecond: {backups: {900, 1100, 1000}}, processorMicros: {backups: {50}},
		allocations: {backups: {35}}, allocatedBytes: {backups: {2000}}, bytesBetweenHosts: {backups: {170}},
	}
	var b strings.Builder
	require.NoError(t, printTable(&b, []result{{workloads()[0], samples}}, []string{backups}))
	require.Equal(t, "100B 1x1 backups 1000 ±10 % 50.0 ±0 % 35.0 2000 170", strings.Join(strings.Fields(strings.Split(b.String(), "\n")[1]), " "))
}
