package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/persistence/projection"
)

// maxProjectionLag is the lag above which the doctor reports a projection as behind. The alert
// TroupeProjectionBehind uses the same threshold.
const maxProjectionLag = 5 * time.Minute

// workRules check the node's running workload, such as actors, shards, projections, sagas and
// feeds.
var workRules = []rule{
	{"runs-twice", true, "look for the alarm in the log, which names both nodes", func(f *facts) string {
		if f.work.duplicates == 0 {
			return ""
		}
		return fmt.Sprintf("singletons or shards ran on two nodes at once, %d times", f.work.duplicates)
	}},
	{"actors-blocked", true, "troupe slowturns shows where they are. The program has to limit the time of the calls that they make, or use actor.Go", func(f *facts) string {
		return listed(fmt.Sprintf("actors have been busy with a single message for more than %v", blockedAfter), f.work.blocked)
	}},
	{"crash-loop", true, "the log has the errors with their stacks; fix the handler, or stop the sender of the failing messages",
		func(f *facts) string {
			return listed("actors fail again and again", f.work.crashing)
		}},
	{"projection-stuck", true, "fix the handler or its store, or finish the rollout",
		projections("projections are stuck", func(s projection.Status) string {
			if s.Stopped || s.Trouble == "" {
				return ""
			}
			return failingAt(s) + s.Trouble
		})},
	{"projection-stopped", true, "fix the cause, then run troupe projection resume or rewind",
		projections("projections wait for an operator", func(s projection.Status) string {
			if !s.Stopped {
				return ""
			}
			return failingAt(s) + s.Trouble
		})},
	{"projection-behind", false, "resume it if it is paused; otherwise make its handler faster, or split it into more parts",
		projections("projections are behind", func(s projection.Status) string {
			switch {
			case s.Trouble != "" || s.Behind <= maxProjectionLag:
				return ""
			case s.Paused:
				return "paused, " + s.Behind.Round(time.Minute).String()
			}
			return s.Behind.Round(time.Minute).String()
		})},
	{"sagas-parked", false, "troupe saga list TYPE parked shows why; fix the cause, then run troupe saga retry, skip or compensate",
		func(f *facts) string {
			return nonZero("sagas are parked", f.work.parkedSagas)
		}},
	{"sagas-failing", false, "fix the service that the step calls; the sagas retry by themselves", func(f *facts) string {
		return listed("sagas fail again and again", f.work.failingSagas)
	}},
	{"saga-steps-overdue", false, "the log names the sagas; make their steps return when the context ends", func(f *facts) string {
		return nonZero("steps of sagas ignore their timeout", f.work.overdueSteps)
	}},
	{"reminders-failing", false, "the program has to answer each delivery with reminder.Done, or cancel the reminders; " +
		"they are retried by themselves", func(f *facts) string {
		return listed("reminders fail again and again", f.work.failingReminders)
	}},
	{"mailboxes-growing", false, "make the handler faster, spread the work over more actors, or slow the senders down; " +
		shareAppends + "; troupe actor list shows all mailboxes", func(f *facts) string {
		return listed("actors are overloaded, and their messages wait", f.work.overloaded)
	}},
	{"entities-wait", false, "troupe shard show says where the shards are; the log says why an entity doesn't start", func(f *facts) string {
		return nonZero("messages wait for entities", f.work.waiting)
	}},
	{"shards-stuck", false, "find the entity that doesn't return: the log has its stack", func(f *facts) string {
		return nonZero("shards could not be stopped", f.work.stuck)
	}},
	{"no-backup", false, "for no other host, start a second host; for mixed hosts, set sharding.backups or entityTypes.TYPE.backups alike on all hosts, or finish the rolling update; " +
		"for hosts full, raise the memory limits, or add hosts; for pending, look for a host that doesn't answer, or a slow link; " +
		"troupe shard backups lists the shards", func(f *facts) string {
		return listed("shards have no backup, so a crash of this node would lose their states", f.work.withoutBackup)
	}},
	{"backup-in-same-domain", false, "the hosts in other domains have probably refused the copies for lack of memory: " +
		"raise their memory limits, or add hosts there; troupe shard backups lists the holders", func(f *facts) string {
		return nonZero("shards have their copy in this node's failure domain, so the loss of that domain would lose their states", f.work.copiesNearby)
	}},
	{"copy-lost", true, "the log names the shards; restore their entities from your own data, if you can. Stop or restart one host at a time, " +
		"and set Save, or make the entities persistent, if they must survive the loss of several hosts", func(f *facts) string {
		return nonZero("shards have started without their states, because their copy was lost", f.work.copiesLost)
	}},
	{"saves-failing", true, "repair the store; with backups, keep a host of the type running until then, because the unsaved states are only in memory", func(f *facts) string {
		return listed("states of entities can't be loaded or saved", f.work.savesFailing)
	}},
	{"saves-behind", false, "make the store faster; if it refuses a single state, the log names the entity", func(f *facts) string {
		return listed("the store lacks changes of entities, which a crash of several hosts would lose", f.work.savesBehind)
	}},
	{"changes-dropped", false, "the log has the reason and an entity; after a conflict, look for another writer of the store", func(f *facts) string {
		return nonZero("entities have lost unsaved changes, and continue from the store", f.work.savesDropped)
	}},
	{"role-missing", true, "start a node with the role, or correct the role", func(f *facts) string {
		var all []string
		for _, name := range slices.Sorted(maps.Keys(f.work.roles)) {
			if role := f.work.roles[name]; role != "" && f.joined() && f.voters(role) == 0 {
				all = append(all, fmt.Sprintf("%s (%s)", strings.TrimPrefix(name, "sharding-"), role))
			}
		}
		if all == nil {
			return ""
		}
		return "no member has the role that these need, so they run nowhere: " + strings.Join(all, ", ")
	}},
	{"component-absent", false, "start the component on every member of its role, or finish the rolling update", func(f *facts) string {
		return listed("components don't run where they should", f.work.absent)
	}},
	{"singleton-missing", true, "start it on every member of its role, or give it a role; if it waits for its lease or fails, " +
		"the log of the oldest member says why", func(f *facts) string {
		return listed("singletons or shard coordinators aren't running", f.work.singletons)
	}},
	{"router-empty", false, "start members with the router's roles, and start or offer its routees on them", func(f *facts) string {
		return listed("cluster routers have no routees", f.work.routers)
	}},
	{"workers-failing", false, "fix the cause; until then, jobs go to other nodes", func(f *facts) string {
		return listed("no worker of these pools can start", f.work.workers)
	}},
	{"delivery-stalled", false, "check that the consumer runs and confirms each delivery, and that the producer's store answers",
		func(f *facts) string {
			return listed("producers of reliable delivery make no progress", f.work.producers)
		}},
	{"feed-broker-down", true, "check the broker, the topics and the credentials; the feed retries by itself", func(f *facts) string {
		return listed("feeds can't use their broker", f.work.feedBrokers)
	}},
	{"feed-stopped", true, "fix the cause and resume the partition; troupe feed list shows the commands", func(f *facts) string {
		return listed("feeds have stopped partitions", f.work.feedsStopped)
	}},
	{"feed-behind", false, "check that the entities confirm each record and that their store answers, or add nodes and partitions",
		func(f *facts) string {
			return listed("feeds are behind", f.work.feedsBehind)
		}},
	{"entities-lingering", false, "let the work end, or set sharding.lingerTimeout or entityTypes.TYPE.lingerTimeout to cancel it; troupe shard why names the entities of each shard",
		func(f *facts) string {
			return listed("busy entities haven't followed their shards", f.work.neverIdleEntities)
		}},
	{"long-history", false, "the program has to register the type of their state, and to set SnapshotEvery in their persistence config", func(f *facts) string {
		return listed("entities will be unavailable for seconds when they move or restart, because they replay a long history", f.work.longHistories)
	}},
	{"lossy-snapshot", false, "the program has to change the field that the warning \"snapshot failed\" names, or to tag it as lossy", func(f *facts) string {
		return listed("entities save no snapshots and delete no old events, because a snapshot would restore another state", f.work.lossySnapshots)
	}},
	{"deletions-waiting", false, "repair or resume the projection, whose state troupe projection list shows; if it may lose the events, the program has to declare it with MayMissDeleted", func(f *facts) string {
		if f.work.deletions == nil {
			return ""
		}
		return strings.ReplaceAll(f.work.deletions.Error(), "\n", "; ")
	}},
	{"work-refused", false, "make the handler or its store faster, spread the work over more entities or nodes, or slow the senders down",
		func(f *facts) string {
			r := f.work.refusals
			if r.Asks+r.ForMemory == 0 {
				return ""
			}
			return fmt.Sprintf("overload: %d asks were refused for lack of time, and %d messages for lack of memory; the hottest receiver is %s",
				r.Asks, r.ForMemory, r.Target)
		}},
	{"nodes-too-few", false, "add nodes, unless the work waits for something that all nodes share, such as a database" + declareClass,
		bottlenecks("types are limited by this node's capacity", true)},
	{"bottleneck", false, "make the store or the handler faster, or split a hot entity; " + shareAppends +
		"; more nodes won't help, unless the actors compete for this node's processors or pools" + declareClass,
		bottlenecks("types are limited by their store, by single actors or by a declared limit", false)},
	{"mailboxes-full", false, "troupe actor list shows which actors are behind", func(f *facts) string {
		if f.work.mailboxDrops == 0 {
			return ""
		}
		return fmt.Sprintf("%d messages were lost because mailboxes were full", f.work.mailboxDrops)
	}},
}

// nonZero formats the positive counts in byType as "what: type (count), …". It returns "" if there
// are none.
func nonZero(what string, byType map[string]int) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(byType)) {
		if n := byType[name]; n > 0 {
			all = append(all, fmt.Sprintf("%s (%d)", name, n))
		}
	}
	if all == nil {
		return ""
	}
	return what + ": " + strings.Join(all, ", ")
}

// projections returns a rule check that lists, after the heading what, each projection for which
// describe returns a non-empty string.
func projections(what string, describe func(projection.Status) string) func(*facts) string {
	return func(f *facts) string {
		var all []string
		for _, p := range f.work.projections {
			if text := describe(p.Status); text != "" {
				all = append(all, p.Name+" ("+excerpt(text)+")")
			}
		}
		return listed(what, all)
	}
}

// failingAt returns the prefix "at ID SEQ: " for the event at which a projection is failing, or ""
// if there is none. ID and SEQ are the arguments for the command "troupe projection skip".
func failingAt(s projection.Status) string {
	if s.Failing.ID == "" {
		return ""
	}
	return fmt.Sprintf("at %s %d: ", s.Failing.ID, s.Failing.Seq)
}

// listed formats the heading what, followed by the first three items of all and the number of
// remaining items. It returns "" if all is empty.
func listed(what string, all []string) string {
	const shown = 3
	switch {
	case len(all) == 0:
		return ""
	case len(all) > shown:
		return fmt.Sprintf("%s: %s and %d more", what, strings.Join(all[:shown], ", "), len(all)-shown)
	}
	return what + ": " + strings.Join(all, ", ")
}

func excerpt(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return fmt.Sprintf("%.400s", line)
}

// failsAtEvent reports whether a projection is stuck because of an event.
func failsAtEvent(p projection.Instance) bool {
	return !p.Status.Stopped && p.Status.Failing.ID != "" && !p.Status.Temporary
}

// skipAdvice returns the suggestion to skip the failing event or record, as a suffix for the Cure
// of a projection or feed rule. It returns "" for other rules, and whenever a failure may have
// another cause, such as an outage or a rolling update, because skipping would then lose a valid
// event.
func skipAdvice(rule string, f *facts) string {
	stopped := rule == "projection-stopped"
	blameless := func(p projection.Instance) bool {
		s := p.Status
		return s.Stopped == stopped && s.Trouble != "" && (s.Failing.ID == "" || s.Temporary)
	}
	switch {
	case f.checks.InOutageOrRollout(f.members) || f.work.journalErr != "":
	case rule == "feed-stopped":
		return ", also to skip the record"
	case (stopped || rule == "projection-stuck") && !slices.ContainsFunc(f.work.projections, blameless):
		return "; or skip the event: troupe projection skip NAME ID SEQ -yes"
	}
	return ""
}
