package main

import (
	"fmt"
	"time"
)

// The checks that should catch mutants: a package's tests, and the simulator, which tests
// everything together.
var (
	membershipTests     = check{"./cluster/membership", 4 * time.Minute}
	clusterTests        = check{"./cluster", 3 * time.Minute}
	phiTests            = check{"./internal/phi", time.Minute}
	downingTests        = check{"./cluster/downing", 2 * time.Minute}
	leaseTests          = check{"./cluster/lease", 2 * time.Minute}
	kubernetesTests     = check{"./cluster/lease/kubernetes", time.Minute}
	etcdTests           = check{"./cluster/lease/etcd", time.Minute}
	platformTests       = check{"./internal/platform", time.Minute}
	actorTests          = check{"./actor", time.Minute}
	breakerTests        = check{"./actor/breaker", time.Minute}
	protoTests          = check{"./remote/internal/proto", time.Minute}
	assocTests          = check{"./remote/internal/assoc", time.Minute}
	queueTests          = check{"./remote/internal/queue", time.Minute}
	remoteTests         = check{"./remote", 4 * time.Minute}
	codecTests          = check{"./codec", time.Minute}
	routerTests         = check{"./router", time.Minute}
	clustermetricsTests = check{"./cluster/clustermetrics", time.Minute}
	auditTests          = check{"./cluster/audit", time.Minute}
	singletonTests      = check{"./singleton", time.Minute}
	shardingCore        = check{"./sharding/internal/core", 2 * time.Minute}
	shardingTests       = check{"./sharding", time.Minute}
	rememberTests       = check{"./sharding/remember", time.Minute}
	persistenceTests    = check{"./persistence", time.Minute}
	projectionTests     = check{"./persistence/projection", time.Minute}
	sqliteTests         = check{"./persistence/sqlite", 2 * time.Minute}
	postgresTests       = check{"./persistence/postgres", 2 * time.Minute}
	reminderCore        = check{"./persistence/reminder/internal/core", time.Minute}
	reminderTests       = check{"./persistence/reminder", time.Minute}
	crdtTests           = check{"./ddata/internal/crdt", time.Minute}
	ddataCore           = check{"./ddata/internal/core", time.Minute}
	ddataTests          = check{"./ddata", time.Minute}
	deliveryCore        = check{"./delivery/internal/core", time.Minute}
	deliveryTests       = check{"./delivery", time.Minute}
	receptionistTests   = check{"./receptionist", time.Minute}
	bootstrapCore       = check{"./cluster/bootstrap/internal/core", time.Minute}
	bootstrapTests      = check{"./cluster/bootstrap", 2 * time.Minute}
	clientTests         = check{"./client", time.Minute}
	cacheTests          = check{"./ddata/cache", time.Minute}

	// The scenarios of the simulator that know a protocol, in few worlds: a mistake that needs
	// hundreds of them deserves a test in its own package.
	chaos        = scenarios(30, "TestClustersSurviveChaos")
	joiningSim   = scenarios(5, "TestSeedsRejoinTheirCluster|TestTwoClustersThatMeet|TestTwoFirstSeeds|TestNodesLeaveTogether|TestWhoLeftWasNotDead|TestManyJoinAtOnce|TestAClusterIsShutDownAsAWhole")
	crashSim     = scenarios(5, "TestACrashIsKnownAndDecidedInTime|TestAKilledNodeComesBackAsAnother|TestShortPausesHarmNobody|TestASleeperDoesNotGoOnFromThePast|TestAFlappingLink|TestAFirewallForgetsConnections")
	sleeperSim   = scenarios(60, "TestASleeperDoesNotGoOnFromThePast")
	cutSim       = scenarios(5, "TestWhoSurvivesACut|TestHalvesAndThirds|TestABridge|TestTheLeaseDecides|TestNothingRunsTwiceUnderCleanPartitions")
	leaseSim     = scenarios(5, "TestTheLeaseDecides|TestAMinorityGoesOnWithTheLease|TestTheLeaseInChaos|TestALeaseDoesNotLookAtTheWall")
	remoteSim    = scenarios(8, "TestRemote.*|TestWatchersAreToldOnceUnderFaults|TestAFirewallForgetsConnections")
	actorSim     = scenarios(20, "TestActorsKeepTheirPromises|TestSupervisionTreesInAStorm")
	singletonSim = scenarios(5, "TestNumbersOfASingletonOnlyIncrease|TestEverythingIsBackSoonAfterACrash|TestNothingRunsTwiceUnderCleanPartitions")
	shardingSim  = scenarios(10, "TestShardedPersistentEntitiesSurviveChaos|TestARollingRestartUnderLoad|TestUsersMistakesBreakNoPromise|TestLeasedEntitiesGiveWayToTheirSuccessors")
	journalSim   = scenarios(20, "TestEventsSurviveCrashesAndDoubt|TestAReplacedOwnerStops")
	dataSim      = scenarios(4, "TestMajoritiesAreLikeASingleCopy|TestSharedDataSurvivesChaos")
)

// scenarios runs scenarios of the simulator in so many worlds each.
func scenarios(worlds int, tests string) check {
	return check{fmt.Sprintf("./testkit/simtest -run ^(%s)$ -sim.seeds=%d", tests, worlds), 3 * time.Minute}
}
