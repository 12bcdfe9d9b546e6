package management

import (
	"context"
	"maps"
	"runtime"
	"slices"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/clustered/clusteraccess"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/receptionist/directory"
	"github.com/troupe-go/troupe/internal/sagas/permit"
	"github.com/troupe-go/troupe/internal/streams/flow"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/management/internal/health"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
)

// Metrics returns Troupe's built-in metrics, as served at /metrics, so that a program can export
// them by other means. A call aggregates counters that the node always maintains. It also runs the
// health checks of the node's management servers, and waits up to two seconds for them. For a given
// node, every call returns the same metrics in the same order.
func Metrics(cl *cluster.Cluster) []Metric {
	var all metrics
	state := examine(context.Background(), cl, health.Of(cl).Accepted())
	all.ofHealth(state)
	all.ofActors(cl.System())
	all.ofCluster(cl, len(state.checks.NotReady()) == 0)
	all.ofOwners(cl)
	all.ofSharding(cl.System())
	all.ofBackups(cl.System())
	all.ofSaves(cl.System())
	all.ofWarmStates(cl.System())
	all.ofAsks(askStatsOf(cl.System()))
	all.ofLoadShedding(cl.System())
	all.ofPersistence(cl.System())
	all.ofProjections(cl.System())
	all.ofSagas(cl.System())
	all.ofLimits(cl.System())
	all.ofFeeds(cl.System())
	all.ofOutboxes(cl.System())
	all.ofStores(cl.System())
	all.ofFollowers(cl.System())
	all.ofStreams(cl.System())
	all.ofHTTP(cl.System())
	all.ofListeners(cl.System())
	all.ofData(cl.System())
	all.ofLoad(cl)
	if r := cl.Remote(); r != nil {
		all.ofRemote(r.Stats())
	}
	all.ofProcess(cl.System().Memory())
	for i, m := range all {
		all[i] = m.normalized()
	}
	return all
}

func (m *metrics) ofHealth(e examination) {
	var conditions, since []Sample
	for _, rule := range doctor.Rules() {
		kind := "state"
		if rule.Setting {
			kind = "setting"
		}
		at := slices.IndexFunc(e.findings, func(f doctor.Finding) bool { return f.Rule == rule.Name })
		conditions = append(conditions,
			Sample{sampleFlag(at >= 0).Value, []string{"kind", kind, "rule", rule.Name, "severity", severityOf(rule.Critical)}})
		if at >= 0 {
			since = append(since, Sample{float64(e.findings[at].Since.Unix()), []string{"rule", rule.Name}})
		}
	}
	m.gauge("health_status", "Severity of the doctor's worst finding: 0 none, 1 warning, 2 critical.",
		sampleValue(slices.Index([]string{statusOK, statusWarning, statusCritical}, e.status())))
	m.gauge("health_condition", "Whether the doctor has a finding for a rule.", conditions...)
	m.gauge("health_condition_since_seconds", "Start of a current finding, in Unix time.", since...)
}

// askStatsOf returns the statistics of the asks that this node has sent to entities, one snapshot
// per entity type.
func askStatsOf(sys *actor.System) (all []asks.StatsSnapshot) {
	for _, s := range component.All[*asks.Stats](sys) {
		all = append(all, s.Snapshot())
	}
	return all
}

func (m *metrics) ofAsks(all []asks.StatsSnapshot) {
	var failed []Sample
	var latency histogram
	bounds := append(asks.LatencyBounds(), 0)
	for _, s := range all {
		failed = append(failed, Sample{float64(s.Failed), []string{"type", s.Name}})
		var times []actor.HandlingTime
		for i, n := range s.Buckets {
			times = append(times, actor.HandlingTime{Within: bounds[i], Messages: n})
		}
		latency.add(s.Name, times, s.Sum)
	}
	m.counter("shard_asks_failed_total", "Asks from this node to entities that ended in a timeout, a dead letter or a failure reply.",
		failed...)
	m.histogram("shard_ask_seconds", "Latency of asks from this node to entities; at most one ask per millisecond is sampled.",
		latency)
}

func (m *metrics) ofActors(sys *actor.System) {
	m.gauge("actors", "Actors on this node, including the runtime's actors.", sampleValue(sys.Actors()))
	m.ofTypes(sys.TypeStats())
	m.ofDispatchers(access.System(sys).Stats.Dispatchers())
	var dropped []Sample
	for r := actor.DropStopped; r <= actor.DropOverloaded; r++ {
		dropped = append(dropped, Sample{float64(sys.Dropped(r)), []string{"reason", r.String()}})
	}
	m.counter("dead_letters_total", "Messages that were not delivered.", dropped...)
	if topics, err := directory.Of(sys); err == nil {
		m.counter("publications_without_subscribers_total", "Publications to topics that had no subscriber.", sampleValue(topics.Unheard()))
	}
	m.gauge("mailbox_bytes", "Bytes that count against the mailbox budget.", sampleValue(sys.MailboxBytes()))
	m.counter("actor_failures_total", "Failures of actors.", sampleValue(sys.Failures()))
	counts := access.System(sys).Stats.Counts()
	m.counter("actor_restarts_total", "Restarts of actors.", sampleValue(counts.Restarts))
	m.gauge("actor_stash_size", "Messages in the stashes of actors.", sampleValue(counts.Stashed))
	m.counter("unhandled_total", "Messages that their actors didn't handle.", sampleValue(counts.Unhandled))
	m.counter("ask_timeouts_total", "Asks that got no answer in time.", sampleValue(counts.AskTimeouts))
	var lines []Sample
	for level := zerolog.TraceLevel; level <= zerolog.PanicLevel; level++ {
		lines = append(lines, Sample{float64(counts.Logged[level]), []string{"level", level.String()}})
	}
	m.counter("log_events_total", "Log lines.", lines...)
	var slow []Sample
	if turns, err := slowTurnLogOf(sys); err == nil {
		slow = append(slow, sampleValue(turns.total.Load()))
	}
	m.counter("slow_turns_total", "Messages whose handling exceeded system.slowTurn.", slow...)
}

// ofTypes adds the metrics for each actor type: the numbers of actors and queued messages, the time
// spent in mailboxes and the processing time.
func (m *metrics) ofTypes(all []actor.TypeStats) {
	var created, stopped, waiting, oldest []Sample
	var waits, times histogram
	for _, t := range all {
		waits.add(t.Type, t.Waits, t.Waited)
		times.add(t.Type, t.Times, t.Busy)
		label := []string{"type", t.Type}
		created, stopped = append(created, Sample{float64(t.Created), label}), append(stopped, Sample{float64(t.Stopped), label})
		waiting, oldest = append(waiting, Sample{float64(t.Waiting), label}), append(oldest, Sample{t.Oldest.Seconds(), label})
	}
	m.counter("actor_created_total", "Actors that have started.", created...)
	m.counter("actor_stopped_total", "Actors that have stopped.", stopped...)
	m.gauge("actor_mailbox_size", "Messages in the mailboxes of actors.", waiting...)
	m.gauge("actor_mailbox_oldest_seconds",
		"Age of the oldest queued message, counted from the scrape that first saw the message.", oldest...)
	m.histogram("actor_mailbox_seconds", "Time that messages wait in the mailbox; about one message in 128 is sampled.", waits)
	m.histogram("actor_processing_seconds", "Time to handle a message; one turn in 128 is sampled.", times)
}

// ofDispatchers adds the utilisation metrics of the dispatchers, whose goroutines run the actors.
func (m *metrics) ofDispatchers(all []handle.DispatcherStats) {
	var goroutines, waiting, busy []Sample
	for _, d := range all {
		label := []string{"dispatcher", d.Name}
		goroutines, waiting = append(goroutines, Sample{float64(d.Goroutines), label}), append(waiting, Sample{float64(d.Waiting), label})
		busy = append(busy, Sample{d.Busy.Seconds(), label})
	}
	m.gauge("dispatcher_goroutines", "Maximum number of actors that run concurrently.", goroutines...)
	m.gauge("dispatcher_queue_size", "Actors that have messages and wait for their turn.", waiting...)
	m.counter("dispatcher_busy_seconds_total", "Total busy time of a dispatcher's goroutines.", busy...)
}

func (m *metrics) ofCluster(cl *cluster.Cluster, ready bool) {
	v := cl.State()
	byStatus := map[string]int{}
	for _, x := range v.Members() {
		byStatus[statusName(x.Status)]++
	}
	var members []Sample
	for _, status := range slices.Sorted(maps.Keys(byStatus)) {
		members = append(members, Sample{float64(byStatus[status]), []string{"status", status}})
	}
	leader, ok := v.Leader()
	m.gauge("cluster_members", "Members of the cluster, as this node sees it.", members...)
	m.gauge("cluster_unreachable", "Members that at least one other member can't reach.", sampleValue(len(v.Unreachable())))
	leads := sampleFlag(ok && leader.Node == v.Self)
	m.gauge("cluster_is_leader", "Whether this node is the leader. Each zone has one.", leads)
	// Not "zone", a label that Prometheus often adds itself.
	leads.Labels = []string{"cluster_zone", cl.Config().Zone}
	m.gauge("cluster_is_zone_leader", "Whether this node is the leader, labelled with its zone.", leads)
	m.gauge("cluster_ready", "Whether this node is ready, as at /ready.", sampleFlag(ready))
	stats := cl.Stats()
	m.counter("cluster_gossip_sent_total", "Membership messages sent.", sampleValue(stats.GossipSent))
	m.counter("cluster_gossip_received_total", "Membership messages received.", sampleValue(stats.GossipReceived))
	m.counter("cluster_convergences_total", "Converged membership changes, counted by the leader.", sampleValue(stats.Convergences))
	m.counter("cluster_convergence_seconds_total", "Time until membership changes converged.", Sample{Value: stats.Converging.Seconds()})
	var decisions, phi []Sample
	for _, v := range slices.Sorted(maps.Keys(stats.Decisions)) {
		decisions = append(decisions, Sample{float64(stats.Decisions[v]), []string{"decision", v.String()}})
	}
	for _, s := range stats.Suspicions {
		phi = append(phi, Sample{s.Phi, []string{"peer", s.Node.Addr}})
	}
	m.counter("cluster_downing_decisions_total", "Downing decisions made by this node.", decisions...)
	m.gauge("remote_phi", "Suspicion level (phi) of a peer. By default, a peer is unreachable at 8 or more.", phi...)
}

// ofOwners adds the metrics for ownership conflicts: singletons and shards that ran on two nodes,
// and fenced writes.
func (m *metrics) ofOwners(cl *cluster.Cluster) {
	m.counter("cluster_claimed_twice_total", "Singletons and shards that ran on two nodes, as found by this node.",
		sampleValue(clusteraccess.Of(cl.System()).Audit.Found()))
	m.counter("fenced_total", "Writes that were refused because there is a newer owner.", sampleValue(component.Fenced(cl.System()).Load()))
}

func (m *metrics) ofSharding(sys *actor.System) {
	regions := component.All[sharding.Region](sys)
	stats := make([]sharding.Stats, len(regions))
	for i, r := range regions {
		stats[i] = r.Stats()
	}
	each := func(value func(sharding.Stats) Sample) (all []Sample) {
		for i, r := range regions {
			s := value(stats[i])
			s.Labels = []string{"type", r.Name()}
			all = append(all, s)
		}
		return all
	}
	m.gauge("shards", "Shards on this node.", each(func(s sharding.Stats) Sample { return sampleValue(s.Shards) })...)
	m.gauge("shard_entities", "Entities that run on this node.", each(func(s sharding.Stats) Sample { return sampleValue(s.Entities) })...)
	m.gauge("shard_messages_waiting", "Messages that wait for a shard or an entity to start.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.Waiting) })...)
	m.counter("shard_messages_delivered_total", "Messages delivered to entities on this node.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.Delivered) })...)
	m.counter("shard_entities_started_total", "Starts of entities.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.Activated) })...)
	m.counter("shard_entities_passivated_total", "Entities that were passivated.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.Passivated) })...)
	m.counter("shard_entities_failed_total", "Entities that failed.", each(func(s sharding.Stats) Sample { return sampleValue(s.Failed) })...)
	m.counter("shards_started_total", "Shards that this node has begun to host.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.ShardsStarted) })...)
	m.counter("shards_stopped_total", "Shards that this node has given up, mostly because they moved.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.ShardsStopped) })...)
	m.counter("shard_homes_found_total", "Lookups of a shard's host for which messages had to wait.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.Homes) })...)
	m.counter("shard_home_seconds_total", "Time spent looking up the hosts of shards.",
		each(func(s sharding.Stats) Sample { return Sample{Value: s.FindingHomes.Seconds()} })...)
	m.counter("shard_hand_offs_total", "Shards that this node has stopped so that they could move.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.HandOffs) })...)
	m.counter("shard_hand_off_seconds_total", "Time spent stopping entities for hand-offs.",
		each(func(s sharding.Stats) Sample { return Sample{Value: s.HandingOff.Seconds()} })...)
	m.counter("shards_stuck_total", "Shards that could not be stopped to move.",
		each(func(s sharding.Stats) Sample { return sampleValue(s.ShardsStuck) })...)
}

// ofWarmStates adds the metric for the warm states of entities and singletons.
func (m *metrics) ofWarmStates(sys *actor.System) {
	var dropped []Sample
	for r := range warm.Reasons {
		dropped = append(dropped, Sample{float64(warm.Dropped(sys, r)), []string{"reason", r.String()}})
	}
	m.counter("warm_states_dropped_total", "Warm states of entities and singletons that were dropped instead of passed on.", dropped...)
}

func (m *metrics) ofPersistence(sys *actor.System) {
	s := persistence.StatsOf(sys)
	m.counter("persistence_writes_total", "Writes to the journal.", sampleValue(s.Writes))
	m.counter("persistence_commands_total", "Commands that were written. With CommandsPerAppend, several share a write.",
		sampleValue(s.Writes+s.SharedCommands))
	m.counter("persistence_write_seconds_total", "Time spent writing to the journal.", Sample{Value: s.Writing.Seconds()})
	m.counter("persistence_events_total", "Events that were written.", sampleValue(s.Events))
	m.counter("persistence_recoveries_total", "Completed recoveries of persistent actors.", sampleValue(s.Recoveries))
	m.counter("persistence_recovery_seconds_total", "Time spent in recoveries.", Sample{Value: s.Recovering.Seconds()})
	m.counter("persistence_recovery_events_total", "Events replayed in recoveries.", sampleValue(s.Replayed))
	m.gauge("persistence_recovery_waiting", "Actors waiting for a recovery permit.", sampleValue(s.Waiting))
	m.gauge("persistence_recovery_running", "Recoveries in progress.", sampleValue(s.Reading))
	m.counter("persistence_snapshots_total", "Snapshots, by whether they were saved.",
		Sample{float64(s.Snapshots), []string{"result", "saved"}}, Sample{float64(s.FailedSnapshots), []string{"result", "failed"}})
	m.counter("persistence_failures_total", "Event-sourced actors that failed because of the journal or an event.", sampleValue(s.Failures))
}

// ofProjections adds the metrics of the projections that run on this node.
func (m *metrics) ofProjections(sys *actor.System) {
	var events, skipped, missed, behind, failing, offset []Sample
	for _, p := range projection.Running(sys) {
		s, of := p.Status, []string{"projection", p.Name}
		events, skipped = append(events, Sample{float64(s.Handled), of}), append(skipped, Sample{float64(s.Skipped), of})
		behind, failing = append(behind, Sample{s.Behind.Seconds(), of}), append(failing, Sample{sampleFlag(s.Trouble != "").Value, of})
		offset, missed = append(offset, Sample{float64(s.Offset.Commit), of}), append(missed, Sample{float64(s.Missed), of})
	}
	m.counter("projection_events_total", "Events that a projection has handled.", events...)
	m.counter("projection_skipped_total", "Events that a projection has skipped because they kept failing.", skipped...)
	m.counter("projection_missed_total", "Times that a projection found that unread events had been deleted.", missed...)
	m.gauge("projection_behind_seconds", "Age of the oldest event that a projection has not handled.", behind...)
	m.gauge("projection_failing", "Whether a projection is stuck at an event.", failing...)
	m.gauge("projection_offset", "Journal transaction number of a projection's last handled event.", offset...)
}

func (m *metrics) ofSagas(sys *actor.System) {
	var started, completed, compensated, failed, inMemory, overdue, parked []Sample
	for _, t := range component.All[*saga.Type](sys) {
		s, of := t.Stats(), []string{"saga", t.Name()}
		started, completed = append(started, Sample{float64(s.Started), of}), append(completed, Sample{float64(s.Completed), of})
		compensated, failed = append(compensated, Sample{float64(s.Compensated), of}), append(failed, Sample{float64(s.FailedAttempts), of})
		inMemory, overdue = append(inMemory, Sample{float64(s.InMemory), of}), append(overdue, Sample{float64(s.Overdue), of})
		parked = append(parked, Sample{float64(s.Parked), of})
	}
	m.counter("sagas_started_total", "Sagas that have begun on this node.", started...)
	m.counter("sagas_completed_total", "Sagas that have completed on this node.", completed...)
	m.counter("sagas_compensated_total", "Sagas that have ended on this node with their steps compensated.", compensated...)
	m.counter("saga_attempts_failed_total", "Attempts of actions and compensations that have failed.", failed...)
	m.gauge("saga_attempts_overdue", "Attempts that are still running 10 s after their timeout.", overdue...)
	m.gauge("sagas_in_memory", "Sagas that are in this node's memory.", inMemory...)
	m.gauge("sagas_parked", "Parked sagas in the whole cluster, up to 10,000; each node reports the same sagas.", parked...)
}

// ofLimits adds the metrics of the sagas' limits that run on this node. Other nodes have no samples
// for them, so a sum over all nodes is correct.
func (m *metrics) ofLimits(sys *actor.System) {
	var used, waiting, longest, total, perKey, starts, recent, period []Sample
	for _, l := range permit.All(sys) {
		s, ok := l.Hosted()
		if !ok {
			continue
		}
		of := []string{"limit", l.Name()}
		used, waiting = append(used, Sample{float64(s.InUse), of}), append(waiting, Sample{float64(s.Waiting), of})
		longest = append(longest, Sample{s.LongestWait.Seconds(), of})
		// A bound that isn't set has no sample, because a query would divide by its 0.
		if s.Total > 0 {
			total = append(total, Sample{float64(s.Total), of})
		}
		if s.PerKey > 0 {
			perKey = append(perKey, Sample{float64(s.PerKey), of})
		}
		if s.Starts > 0 {
			starts, period = append(starts, Sample{float64(s.Starts), of}), append(period, Sample{s.Period.Seconds(), of})
			recent = append(recent, Sample{float64(s.RecentStarts), of})
		}
	}
	m.gauge("saga_limit_permits_in_use", "Sagas that hold a permit of a limit; only the node that runs the limit reports it.", used...)
	m.gauge("saga_limit_waiting", "Sagas that wait for a permit of a limit.", waiting...)
	m.gauge("saga_limit_longest_wait_seconds", "How long the oldest saga in a limit's queue has waited so far.", longest...)
	m.gauge("saga_limit_permits_max", "Attempts that a limit allows at once, if it has a Total.", total...)
	m.gauge("saga_limit_permits_per_key_max", "Attempts that a limit allows at once for each key, if it has a PerKey.", perKey...)
	m.gauge("saga_limit_starts_max", "Attempts that a limit lets begin in each period, if it has Starts.", starts...)
	m.gauge("saga_limit_recent_starts", "Attempts that count towards a limit's Starts now.", recent...)
	m.gauge("saga_limit_period_seconds", "Period to which a limit's Starts applies.", period...)
}

// ofFeeds adds the metrics of the feeds that run on this node.
func (m *metrics) ofFeeds(sys *actor.System) {
	var records, retries, down, lag, buffered, stopped []Sample
	for _, f := range component.All[*feed.Feed](sys) {
		s := f.Stats()
		of := []string{"feed", s.Name}
		records = append(records, Sample{float64(s.Confirmed), append(of, "result", "confirmed")},
			Sample{float64(s.Duplicates), append(of, "result", "duplicate")},
			Sample{float64(s.Skipped), append(of, "result", "skipped")}, Sample{float64(s.DeadLetters), append(of, "result", "dead_letter")})
		retries, down = append(retries, Sample{float64(s.Retries), of}), append(down, Sample{sampleFlag(s.Broker != nil).Value, of})
		for _, p := range s.Partitions {
			of := append(of, "topic", p.Partition.Topic, "partition", strconv.Itoa(int(p.Partition.Number)))
			lag, buffered = append(lag, Sample{float64(p.Lag), of}), append(buffered, Sample{float64(p.Buffered), of})
			stopped = append(stopped, Sample{sampleFlag(p.Stopped != nil).Value, of})
		}
	}
	m.counter("feed_records_total", "Records that a feed has finished, by result.", records...)
	m.counter("feed_retries_total", "Temporary failures of a feed's records.", retries...)
	m.gauge("feed_broker_down", "Whether a feed can't use its broker.", down...)
	m.gauge("feed_lag_records", "Records from the oldest unconfirmed record to the end of an assigned partition.", lag...)
	m.gauge("feed_buffered_records", "Records of an assigned partition that are in this node's memory.", buffered...)
	m.gauge("feed_partition_stopped", "Whether an assigned partition waits for an operator.", stopped...)
}

func (m *metrics) ofStreams(sys *actor.System) {
	var open, elements, ended, resent []Sample
	if stats, err := flow.StatsOf(sys); err == nil {
		add := func(name string, side *flow.SideStats) {
			of := []string{"side", name}
			open, elements = append(open, Sample{float64(side.Open.Load()), of}), append(elements, Sample{float64(side.Elements.Load()), of})
			for outcome := range flow.Outcomes {
				ended = append(ended, Sample{float64(side.Ended[outcome].Load()), []string{"outcome", outcome.String(), "side", name}})
			}
		}
		add("consumer", &stats.Consumers)
		add("producer", &stats.Producers)
		resent = append(resent, sampleValue(stats.Resent.Load()))
	}
	m.gauge("streams_open", "Producers and consumers of streams on this node.", open...)
	m.counter("stream_elements_total", "Elements that producers have sent, and that consumers have read.", elements...)
	m.counter("streams_ended_total", "Ended producers and consumers, by outcome: completed, canceled, interrupted, expired or failed.",
		ended...)
	m.counter("stream_batches_resent_total", "Batches of elements that were sent again because they had not arrived.", resent...)
}

func (m *metrics) ofData(sys *actor.System) {
	var replicas, ready, keys, updates, gets, sent []Sample
	for _, d := range component.All[*ddata.Data](sys) {
		of := []string{"data", d.Name()}
		replicas = append(replicas, Sample{float64(d.Replicas()), of})
		ready = append(ready, Sample{sampleFlag(d.Ready()).Value, of})
		s := d.Stats()
		keys, updates = append(keys, Sample{float64(s.Keys), of}), append(updates, Sample{float64(s.Updates), of})
		sent = append(sent, Sample{float64(s.SentBytes), of})
		gets = append(gets, Sample{float64(s.Found), append(of, "result", "found")},
			Sample{float64(s.Missing), append(of, "result", "missing")}, Sample{float64(s.Failed), append(of, "result", "failed")})
	}
	m.gauge("ddata_replicas", "Nodes that hold a replica of the distributed data.", replicas...)
	m.gauge("ddata_ready", "Whether this node has all of the data that existed when it joined.", ready...)
	m.gauge("ddata_keys", "Keys of distributed data, including tombstones.", keys...)
	m.counter("ddata_updates_total", "Changes of distributed data that were made on this node.", updates...)
	m.counter("ddata_gets_total", "Reads of distributed data on this node.", gets...)
	m.counter("ddata_delta_bytes_total", "Bytes of changes that were sent to other nodes.", sent...)
}

// loadOf returns the load of this node. The boolean is false if no load measurement is available.
func loadOf(cl *cluster.Cluster) (clustermetrics.NodeLoad, bool) {
	if measured := clustermetrics.Of(cl.System()); measured != nil {
		for _, n := range measured.Loads() {
			if n.Node == cl.Self() {
				return n, true
			}
		}
	}
	return clustermetrics.NodeLoad{}, false
}

// ofLoad adds the load metrics that this node publishes to other nodes. They have no samples if the
// node doesn't measure its load.
func (m *metrics) ofLoad(cl *cluster.Cluster) {
	var cpu, memory, delay, spareCapacity []Sample
	if n, ok := loadOf(cl); ok {
		cpu, memory = []Sample{{Value: n.CPU}}, []Sample{{Value: n.Memory}}
		delay, spareCapacity = []Sample{{Value: n.Delay.Seconds()}}, []Sample{{Value: n.Room()}}
	}
	m.gauge("load_cpu_ratio", "Share of processor time in use, as a moving average.", cpu...)
	m.gauge("load_memory_ratio", "Share of the memory limit in use, as a moving average.", memory...)
	m.gauge("load_delay_seconds", "How long an actor with a message waits for its turn, as a moving average.", delay...)
	m.gauge("load_room_ratio", "Spare capacity of this node, relative to an idle node.", spareCapacity...)
}

func (m *metrics) ofRemote(s remote.Stats) {
	m.gauge("remote_connections", "Open connections with other nodes.", sampleValue(s.Connections))
	m.counter("remote_messages_sent_total", "Messages to other nodes.", sampleValue(s.Sent))
	m.counter("remote_messages_received_total", "Messages from other nodes.", sampleValue(s.Received))
	m.counter("remote_bytes_sent_total", "Bytes to other nodes.", sampleValue(s.SentBytes))
	m.counter("remote_bytes_received_total", "Bytes from other nodes.", sampleValue(s.ReceivedBytes))
	m.counter("remote_encoding_seconds_total", "Time spent encoding sampled messages (one in 256).",
		Sample{Value: s.Encoding.Total.Seconds()})
	m.counter("remote_encoding_measured_total", "Messages whose encoding time was sampled.", sampleValue(s.Encoding.Samples))
	m.counter("remote_decoding_seconds_total", "Time spent decoding sampled messages (one in 256).",
		Sample{Value: s.Decoding.Total.Seconds()})
	m.counter("remote_decoding_measured_total", "Messages whose decoding time was sampled.", sampleValue(s.Decoding.Samples))
	m.gauge("remote_queue_size", "Messages that wait to be sent.", sampleValue(s.Queued))
	m.gauge("remote_queue_bytes", "Bytes that wait to be sent.", sampleValue(s.QueuedBytes))
	m.counter("remote_reconnects_total", "Connections that were opened again after a failure.", sampleValue(s.Reconnects))
	m.counter("remote_in_doubt_total", "Messages on connections that broke: they may have arrived or not.", sampleValue(s.InDoubt))
	m.counter("remote_quarantined_total", "Peer incarnations that this node has quarantined.", sampleValue(s.Quarantined))
	m.counter("remote_denied_total", "Messages and requests denied because of the peer's access class.", sampleValue(s.Denied))
	m.counter("remote_refused_total", "Handshakes that were refused.", sampleValue(s.Refused))
	m.gauge("remote_overloaded", "Whether new work from other nodes is refused because memory is short.", sampleFlag(s.Overloaded))
	var expires []Sample
	if !s.CertificateExpires.IsZero() {
		expires = append(expires, sampleValue(s.CertificateExpires.Unix()))
	}
	m.gauge("remote_certificate_expires_seconds", "Expiry of the certificate in use, in Unix time.", expires...)
}

func (m *metrics) ofProcess(of actor.Memory) {
	var now runtime.MemStats
	runtime.ReadMemStats(&now)
	var limit []Sample
	if most := of.Limit(); most > 0 {
		limit = append(limit, sampleValue(most))
	}
	m.gauge("go_goroutines", "Goroutines of the process.", sampleValue(runtime.NumGoroutine()))
	m.gauge("go_heap_bytes", "Bytes of the heap in use.", sampleValue(now.HeapAlloc))
	m.gauge("go_heap_live_bytes", "Bytes of the heap that the last garbage collection could not free.", sampleValue(overload.LiveHeap()))
	m.gauge("go_live_bytes", "Live heap after the last garbage collection, plus stacks and the Go runtime's own memory.",
		sampleValue(of.Live()))
	m.gauge("go_limit_bytes", "Bytes that the process may use.", limit...)
	m.counter("go_allocated_bytes_total", "Bytes that were allocated.", sampleValue(now.TotalAlloc))
	m.counter("go_collections_total", "Garbage collections.", sampleValue(uint64(now.NumGC)))
	m.counter("go_pause_seconds_total", "Total pause time of garbage collections.",
		Sample{Value: float64(now.PauseTotalNs) / 1e9})
}
