package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/management/internal/health"
)

// The doctor warns if less than connectionsFreePercent of a database's connection limit is free, or
// fewer than minConnectionsFree connections, the minimum that one more node needs.
const connectionsFreePercent, minConnectionsFree = 15, 4

// nodeRules check the current health of the node, its stores and its connections.
var nodeRules = []rule{
	{"journal-down", true, "check the database and the network path to it; the node recovers by itself", func(f *facts) string {
		if len(f.checks.Journal) > 0 {
			return "the journal is down: " + f.checks.Journal[0].Reason
		}
		if health.StoreFailure(f.checks.Cluster) { // covers nodes without management.Config.Journal
			return "the journal is down: " + strings.TrimPrefix(f.checks.Cluster.Error(), fmt.Sprintf("%v: node %v: ", cluster.ErrNotReady, f.self))
		}
		if f.work.journalErr != "" {
			return "the journal is down: " + f.work.journalErr
		}
		return ""
	}},
	{"lease-store-down", true, "check the store and the network path to it; singletons and shards stop when their leases expire, " +
		"and the downing strategy leaseMajority survives no partition", func(f *facts) string {
		return listed("the store of these leases fails", f.work.leaseStores)
	}},
	{"data-store-down", true, "check the store and the network path to it; the node retries, and a restart loses the changes that no other node has",
		func(f *facts) string {
			return listed("durable keys of distributed data can't be stored", f.work.dataStores)
		}},
	{"reminder-store-down", true, "check the store and the network path to it; the node retries, " +
		"and reminders and sleeping sagas are late meanwhile", func(f *facts) string {
		return listed("the store of these reminders fails", f.work.reminderStores)
	}},
	{"database-connections", false, "lower store.connectionsMax on all nodes, raise the server's limit, or put a pooler in between",
		func(f *facts) string {
			usage := f.database
			if usage.Open == 0 || usage.Limit-usage.Open >= max(usage.Limit*connectionsFreePercent/100, minConnectionsFree) {
				return ""
			}
			return fmt.Sprintf("the database has %d of at most %d connections open", usage.Open, usage.Limit)
		}},
	{"not-ready", true, "remove the cause that is named, or restart the node if it was declared dead; docs/operate/troubleshoot.md has more", func(f *facts) string {
		failed := f.checks
		switch {
		case f.shutdown != "":
			return ""
		case failed.Cluster != nil && len(failed.NotReady()) == 1:
			return failed.Cluster.Error()
		case len(failed.NotReady()) > 0:
			return "the node is not ready: " + health.Describe(failed.NotReady())
		}
		return ""
	}},
	{"not-alive", true, "run troupe diagnostics to save the stack traces, then restart the process", func(f *facts) string {
		if len(f.checks.Alive) == 0 {
			return ""
		}
		return "the node is not alive: " + health.Describe(f.checks.Alive)
	}},
	{"shutting-down", false, "no action is needed if the shutdown is intended; if it takes long, the log names the phase and its task", func(f *facts) string {
		if f.shutdown != "" {
			return "the node is shutting down, and is not ready: " + f.shutdown
		}
		if f.status == membership.PreparingForShutdown || f.status == membership.ReadyForShutdown {
			return "the cluster is shutting down: nobody can join, and shards and singletons don't move"
		}
		return ""
	}},
	{"unreachable", true, "restart them, or look at the network between them", func(f *facts) string {
		var all []string
		for _, m := range f.unreachable {
			all = append(all, m.Addr)
		}
		if all == nil {
			return ""
		}
		return "members can't be reached: " + strings.Join(all, ", ")
	}},
	{"zone-unreachable", true, "look at the network between the zones; if a zone has ended permanently: troupe cluster forget-zone",
		func(f *facts) string {
			return listed("zones can't be reached", f.unreachableZones)
		}},
	{"certificate", true, "replace the certificate's files; the node loads the files of its settings by itself", expiringCertificates},
	{"overloaded", true, "add nodes or memory; troupe actor list shows what is behind", func(f *facts) string {
		if !f.remote.Overloaded {
			return ""
		}
		return "memory is short: new work from other nodes is refused"
	}},
	{"undecodable", false, "the program has to register the type that the log names on this node, too", func(f *facts) string {
		if f.work.undecodable == 0 {
			return ""
		}
		return fmt.Sprintf("%d messages from other nodes could not be decoded", f.work.undecodable)
	}},
}

// onlyJournalFails reports whether the journal is the only reason why the node isn't ready.
func (f *facts) onlyJournalFails() bool {
	c := f.checks
	sameAsJournal := func(j health.Failure) bool { return strings.HasSuffix(health.Failed("", c.Cluster).Reason, j.Reason) }
	return len(c.Ready) == 0 && len(c.NotReady()) > 0 &&
		(c.Cluster == nil || health.StoreFailure(c.Cluster) || slices.ContainsFunc(c.Journal, sameAsJournal))
}
