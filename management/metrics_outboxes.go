package management

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/courier"
)

// ofOutboxes adds the metrics of the outbox couriers that run on this node.
func (m *metrics) ofOutboxes(sys *actor.System) {
	var backlog, lag, stuckFor, receivers, decided, retries, deadLetters []Sample
	for _, s := range courier.Running(sys) {
		of := []string{"senders", s.Senders}
		backlog = append(backlog, Sample{float64(s.Moving), append(of, "state", "moving")}, Sample{float64(s.StuckMessages), append(of, "state", "stuck")})
		lag, stuckFor = append(lag, Sample{s.Lag.Seconds(), of}), append(stuckFor, Sample{s.StuckFor.Seconds(), of})
		receivers, decided = append(receivers, Sample{float64(s.StuckReceivers), of}), append(decided, Sample{float64(s.Decided), of})
		retries, deadLetters = append(retries, Sample{float64(s.Retries), of}), append(deadLetters, Sample{float64(s.DeadLetters), of})
	}
	m.gauge("outbox_backlog_messages", "Durable messages that a courier has read and that aren't decided, by state: moving or stuck.", backlog...)
	m.gauge("outbox_lag_seconds", "Age of the oldest undecided durable message, excluding the backlogs of stuck or busy receivers.", lag...)
	m.gauge("outbox_stuck_seconds", "Age of the oldest durable message of a stuck receiver.", stuckFor...)
	m.gauge("outbox_stuck_receivers", "Receivers of durable messages that fail, are slow or have parked messages.", receivers...)
	m.counter("outbox_decided_total", "Durable messages that their receivers have accepted or refused.", decided...)
	m.counter("outbox_retries_total", "Failed attempts to deliver durable messages.", retries...)
	m.counter("outbox_dead_letters_total", "Refused durable messages without IfRefused; the label names the type that has refused them.", deadLetters...)
}
