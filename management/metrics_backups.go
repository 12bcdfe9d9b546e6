package management

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/sharding"
)

// ofBackups adds the metrics of the entity types that have sharding.Config.Backups. It counts the
// shards for each holder, because a label for the shard would create too many series.
func (m *metrics) ofBackups(sys *actor.System) {
	var backedUp, without, held, lost, skipped []Sample
	for _, region := range component.All[sharding.Region](sys) {
		c := region.Config()
		if c.Backups > 0 || c.Save != nil {
			skipped = append(skipped, Sample{float64(region.Stats().WhenSafeSkipped), []string{"type", region.Name()}})
		}
		if c.Backups == 0 {
			continue
		}
		byHolder, byStatus := map[string]int{}, map[sharding.BackupStatus]int{}
		for _, s := range region.Shards() {
			byStatus[s.Backup.Status]++
			if s.Backup.Status == sharding.BackupHeld {
				byHolder[s.Backup.Holder.Addr]++
			}
		}
		name, stats := region.Name(), region.Stats()
		for _, holder := range slices.Sorted(maps.Keys(byHolder)) {
			backedUp = append(backedUp, Sample{float64(byHolder[holder]), []string{"type", name, "holder", holder}})
		}
		for _, reason := range []sharding.BackupStatus{
			sharding.BackupPending, sharding.BackupNoOtherHost, sharding.BackupMixedHosts, sharding.BackupHostsFull,
		} {
			without = append(without, Sample{float64(byStatus[reason]), []string{"type", name, "reason", string(reason)}})
		}
		held = append(held, Sample{float64(stats.HeldBytes), []string{"type", name}})
		lost = append(lost, Sample{float64(stats.CopiesLost), []string{"type", name}})
	}
	m.gauge("shards_backed_up", "Shards on this node that have a copy, by the host that holds it.", backedUp...)
	m.gauge("shards_without_backup", "Shards on this node that should have a copy and have none, by reason.", without...)
	m.gauge("shard_copies_held_bytes", "Bytes of the copies that this node holds for other hosts.", held...)
	m.counter("shard_copies_lost_total", "Shards that have started on this node without their states, because their copy was lost.", lost...)
	m.counter("when_safe_skipped_total", "Functions of sharding.WhenSafe that never ran, because the copy or the save failed, or the actor stopped first.", skipped...)
}

// ofSaves adds the metrics of the entity types that have sharding.Config.Save.
func (m *metrics) ofSaves(sys *actor.System) {
	var saves, failures, conflicts, dropped, unsaved, oldest []Sample
	for _, region := range component.All[sharding.Region](sys) {
		if region.Config().Save == nil {
			continue
		}
		s, labels := region.Stats().Save, []string{"type", region.Name()}
		saves = append(saves, Sample{float64(s.Saves), labels})
		failures = append(failures, Sample{float64(s.Failures), labels})
		conflicts = append(conflicts, Sample{float64(s.Conflicts), labels})
		dropped = append(dropped, Sample{float64(s.Dropped), labels})
		unsaved = append(unsaved, Sample{float64(s.Unsaved), labels})
		oldest = append(oldest, Sample{s.OldestUnsaved.Seconds(), labels})
	}
	m.counter("state_saves_total", "States of entities that this node has saved.", saves...)
	m.counter("state_store_failures_total", "Loads and saves of states that have failed.", failures...)
	m.counter("state_save_conflicts_total", "Saves that have found another version of the state in the store.", conflicts...)
	m.counter("unsaved_states_dropped_total", "States whose unsaved changes were given up.", dropped...)
	m.gauge("unsaved_states", "States on this node with changes that the store lacks.", unsaved...)
	m.gauge("unsaved_state_age_seconds", "How long the oldest unsaved state on this node has waited for its save.", oldest...)
}
