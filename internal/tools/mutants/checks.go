package main

import (
	"fmt"
	"time"
)

// These are the go test commands that should catch mutants. Each runs either the tests of one
// package, or simulator scenarios that exercise the components together.
var (
	membershipTests  = check{"./internal/gossip", 4 * time.Minute}
	clusterTests     = check{"./cluster", 3 * time.Minute}
	admissionTests   = check{"./cluster/internal/admission", time.Minute}
	removalTests     = check{"./cluster/internal/removal", time.Minute}
	expulsionTests   = check{"./cluster/internal/expulsion", time.Minute}
	decoderTests     = check{"./remote -run ^TestDecoders", time.Minute}
	fanoutTests      = check{"./remote/internal/fanout", time.Minute}
	proofTests       = check{"./cluster/internal/proof", time.Minute}
	phiTests         = check{"./internal/clustered/phi", time.Minute}
	downingTests     = check{"./internal/clustered/resolver", 2 * time.Minute}
	leaseTests       = check{"./cluster/lease", 2 * time.Minute}
	etcdTests        = check{"./cluster/lease/etcd", time.Minute}
	singletonCore    = check{"./singleton/internal/core", time.Minute}
	singletonTests   = check{"./singleton", time.Minute}
	shardingCore     = check{"./sharding/internal/core", 2 * time.Minute}
	hostTests        = check{"./sharding/internal/host", time.Minute}
	lifeTests        = check{"./sharding/internal/life", time.Minute}
	handOffTests     = check{"./sharding/internal/handoff", time.Minute}
	moveTests        = check{"./sharding/internal/move", time.Minute}
	shardingTests    = check{"./sharding", time.Minute}
	bridgingTests    = check{"./internal/clustered/failover", 2 * time.Minute}
	persistenceTests = check{"./persistence", time.Minute}
	deliveryTests    = check{"./delivery -short", time.Minute}
	gatherTests      = check{"./persistence/internal/gathertest", time.Minute}
	sagaTests        = check{"./saga", time.Minute}
	limitsSim        = check{"./saga/internal/limittest -run ^TestLimitsAndBranchesSurviveChaos$ -sim.seeds=40 -sim.budget=0", 5 * time.Minute}
	feedTests        = check{"./feed", time.Minute}
	courierCore      = check{"./internal/durablemessages/courier/internal/core", time.Minute}
	courierTests     = check{"./internal/durablemessages/courier -sim.budget=1s", 3 * time.Minute}
	streamTests      = check{"./stream", time.Minute}
	sqliteTests      = check{"./persistence/sqlite", 2 * time.Minute}
	postgresTests    = check{"./persistence/postgres", 2 * time.Minute}
	ticketsSim       = check{"./persistence/cassandra/internal/tickets -run ^TestReadersMissNoEventUnderFaults$ -tickets.seeds=400", 5 * time.Minute}
	ticketsTests     = check{"./persistence/cassandra/internal/tickets -skip ^TestReadersMissNoEventUnderFaults$", time.Minute}

	// Simulator scenarios, grouped by the protocol that they exercise. They run with few seeds,
	// because a bug that needs hundreds of seeds to appear deserves a test in its own package.
	chaos        = scenarios(30, "TestClustersSurviveChaos")
	joiningSim   = scenarios(5, "TestSeedsRejoinTheirCluster|TestHalfConnectedNodesWaitOutside|TestTwoClustersThatMeet|TestTwoFirstSeeds|TestNodesLeaveTogether|TestWhoLeftWasNotDead|TestManyJoinAtOnce|TestAClusterIsShutDownAsAWhole")
	crashSim     = scenarios(5, "TestACrashIsKnownAndDecidedInTime|TestAKilledNodeComesBackAsAnother|TestShortPausesHarmNobody|TestASleeperDoesNotGoOnFromThePast|TestAFlappingLink|TestAFirewallForgetsConnections")
	pauseSim     = scenarios(8, "TestAReplacedNodeDoesNoWorkWhenItResumes|TestShortPausesDuringAPartitionLetNoReplacedOwnerWork")
	sleeperSim   = scenarios(60, "TestASleeperDoesNotGoOnFromThePast")
	cutSim       = scenarios(5, "TestWhoSurvivesACut|TestHalvesAndThirds|TestABridge|TestTheLeaseDecides|TestNothingRunsTwiceUnderCleanPartitions")
	removalSim   = scenarios(2, "TestTheLastLinksBreakJustBeforeTheDecision|TestADownedNodeThatExpectsToWinIsNotReplacedWhileItRuns|TestADownedNodeWaitsForTheReceiptOfItsLastMessages|TestOneBrokenLinkDoesNotDelayTheRemoval|TestAnIsolatedNodeOfALargeClusterStopsInTime")
	leaseSim     = scenarios(5, "TestTheLeaseDecides|TestAnOperatorsDownBindsAnIsolatedNode|TestAMinorityGoesOnWithTheLease|TestTheLeaseInChaos|TestALeaseDoesNotLookAtTheWall")
	singletonSim = scenarios(5, "TestNumbersOfASingletonOnlyIncrease|TestEverythingIsBackSoonAfterACrash|TestNothingRunsTwiceUnderCleanPartitions")
	shardingSim  = scenarios(10, "TestShardedPersistentEntitiesSurviveChaos|TestARollingRestartUnderLoad|TestUsersMistakesBreakNoPromise|TestLeasedEntitiesGiveWayToTheirSuccessors")
	lingerSim    = scenarios(20, "TestBusyShardsMoveWithoutLoss|TestBusyShardsSurviveCrashesDuringMoves")
	entitySim    = check{"./internal/testing/entities -sim.seeds=100 -sim.budget=0", 3 * time.Minute}
	journalSim   = scenarios(20, "TestEventsSurviveCrashesAndDoubt|TestAReplacedOwnerStops")
)

// scenarios returns a check that runs the simulator tests matching the regular expression tests,
// each with the given number of seeds.
func scenarios(seeds int, tests string) check {
	return check{fmt.Sprintf("./internal/testing/scenarios -run ^(%s)$ -sim.seeds=%d", tests, seeds), 3 * time.Minute}
}
