package scenarios_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// The program in payments_program_test.go runs under random faults, and then through a rolling update.
// No payment is booked twice, no job is lost, and no stream skips a publication. The update also loses
// no payment, ends no stream of another node, and repeats only jobs that were in progress.
func TestPaymentsJobsAndNewsSurviveChaos(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		w.SetSwarm(simtest.DrawSwarm(w.Rand("swarm")))
		s := newPaymentService(w, 3)
		w.Chaos(40*time.Second, s.nodes...)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		w.Run(20 * time.Second)
		w.Until("all in one cluster", 3*time.Minute, w.AllUp(s.nodes...))
		last := s.last
		w.Until("the payments have caught up", 3*time.Minute, func() string { return s.unbookedPayment(s.running(), last) })
		w.Sometimes("a stream has ended with a gap", s.gaps)

		// A process that has ended during the faults may have taken payments and bulletins with it.
		firstNew, lastBefore, gapsBefore, owing := len(s.processes), s.last, s.gaps, s.running()
		for _, n := range s.nodes {
			w.Until(n.Name()+" has stopped", 2*time.Minute, w.Stop(n))
			w.Run(time.Second)
			w.Restart(n)
			w.Until("all in one cluster", 2*time.Minute, w.AllUp(s.nodes...))
			w.Run(3 * time.Second)
			s.awaitBulletins(s.processes[firstNew:], owing)
		}
		s.stopped = true
		owing = append(owing, s.processes[firstNew:]...)
		w.Until("all is booked", 3*time.Minute, func() string { return cmp.Or(s.unbookedJob(), s.unbookedPayment(owing, s.last)) })
		w.Run(10 * time.Second)
		for payment, times := range s.timesBooked() {
			require.Equal(w.T(), 1, times, "bookings of payment %d", payment)
		}
		require.Equal(w.T(), gapsBefore, s.gaps, "streams that have ended with a gap")
		// Each node has two workers, and its producer has two.
		require.LessOrEqual(w.T(), s.repeatedJobs(lastBefore+1), 4*len(s.nodes), "jobs that the update has repeated")
		w.Sometimes("a job was repeated", s.repeatedJobs(0))
		w.Sometimes("a worker has failed at a job", len(s.failures))
		w.StaysBusy()
	})
}

// running returns the processes that haven't ended.
func (s *paymentService) running() (all []*paymentProcess) {
	for _, p := range s.processes {
		if p.n.UID() == p.sys.UID() && !p.sys.Stopping() {
			all = append(all, p)
		}
	}
	return all
}

// awaitBulletins waits until each open stream has yielded what the given processes have published so far.
func (s *paymentService) awaitBulletins(groups ...[]*paymentProcess) {
	for _, publishers := range groups {
		for _, publisher := range publishers {
			published := publisher.published
			s.w.Until("the streams are complete", 30*time.Second, func() string {
				for _, reader := range s.running() {
					if reader.due == nil || reader.due[publisher.index] < published {
						return fmt.Sprintf("the stream on %v lacks bulletin %d of process %d", reader.n, published, publisher.index)
					}
				}
				return ""
			})
		}
	}
}

func (s *paymentService) timesBooked() map[uint64]int {
	times := map[uint64]int{}
	for n := range uint64(bookCount) {
		for _, payment := range bookedOrders(s.w, bookID(n)) {
			times[payment]++
		}
	}
	return times
}

// unbookedJob describes a job that isn't done, or returns "" if there is none.
func (s *paymentService) unbookedJob() string {
	times := s.timesBooked()
	for _, job := range s.jobs {
		if times[job] == 0 || s.done[job] == 0 {
			return fmt.Sprintf("job %d isn't done", job)
		}
	}
	return ""
}

// unbookedPayment is like unbookedJob, for the payments of some processes up to the number last.
func (s *paymentService) unbookedPayment(processes []*paymentProcess, last uint64) string {
	times := s.timesBooked()
	for _, p := range processes {
		for _, payment := range p.payments {
			if payment <= last && times[payment] == 0 {
				return fmt.Sprintf("payment %d of process %d isn't booked", payment, p.index)
			}
		}
	}
	return ""
}

// repeatedJobs returns how often the jobs from the number first on were done after their first time.
func (s *paymentService) repeatedJobs(first uint64) (repeats int) {
	for job, times := range s.done {
		if job >= first {
			repeats += times - 1
		}
	}
	return repeats
}
