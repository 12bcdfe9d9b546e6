package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/readers/reading"
)

// ofFollowers adds the metrics of this node's followers (calls of Reader.Follow and
// Reader.Events), by entity type.
func (m *metrics) ofFollowers(sys *actor.System) {
	var followers, entities, waiting, reads, failures, losses []Sample
	for _, s := range reading.StatsOf(sys) {
		of := []string{"type", s.Type}
		followers = append(followers, Sample{float64(s.Followers), of})
		entities = append(entities, Sample{float64(s.Entities), of})
		waiting = append(waiting, Sample{float64(s.Waiting), of})
		reads = append(reads, Sample{float64(s.Reads), of})
		failures = append(failures, Sample{float64(s.Failures), of})
		losses = append(losses, Sample{float64(s.Losses), of})
	}
	m.gauge("followers", "Open iterations of Reader.Follow and Reader.Events.", followers...)
	m.gauge("follower_entities", "Entities that have at least one follower on this node.", entities...)
	m.gauge("follower_reads_waiting", "Followed entities whose next read waits behind other reads.", waiting...)
	m.counter("follower_reads_total", "Reads of followed entities, including those that found no change.", reads...)
	m.counter("follower_failures_total", "Failed reads of followed entities, and failed searches for their changes.", failures...)
	m.counter("follower_lost_states_total", "Followed states that the journal had lost, with no later state to continue with.", losses...)
}
