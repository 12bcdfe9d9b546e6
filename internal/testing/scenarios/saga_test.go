package scenarios_test

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/saga"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// journey is the state of a saga: the keys of its bookings.
type journey struct {
	Booked []string
	Legs   int // how many flights a branching saga books
}

const permit saga.Signal[bool] = "permit"

var errBookedOut = errors.New("booked out")

// agencyCall books or cancels.
type agencyCall struct {
	saga.Call
	Cancels bool
}

// agency is the outside service of the sagas. It deduplicates by key, and refuses a booking after its cancellation.
type agency struct {
	w         *simtest.World
	service   *simtest.Service[agencyCall, bool]
	booked    map[string][]string // keys, by saga
	cancelled map[string]bool     // by the key of the booking
	sagas     map[*simtest.Node]*saga.Sagas[journey]
	repeated  int
	inDoubt   int // how often an operator has found a saga parked at its last step
	branches  bool
	reported  map[string]saga.Status // by the final action
}

func (a *agency) handle(c agencyCall) (bool, error) {
	at := slices.Index(a.booked[c.ID], c.ActionKey)
	switch {
	case c.Outcome != "":
		if earlier, ok := a.reported[c.ID]; ok && earlier != c.Outcome {
			a.w.Failf("%s was reported as %s, and now as %s", c.ID, earlier, c.Outcome)
		}
		a.reported[c.ID] = c.Outcome
	case c.Cancels:
		a.cancelled[c.ActionKey] = true
		if at >= 0 {
			if at != len(a.booked[c.ID])-1 {
				a.w.Failf("%s is cancelled before a later booking of %v", c.ActionKey, a.booked[c.ID])
			}
			a.booked[c.ID] = a.booked[c.ID][:at]
		}
	case at >= 0:
		a.repeated++
	case a.cancelled[c.Key] || crc32.ChecksumIEEE([]byte(c.Key))%10 == 0:
		return false, errBookedOut
	default:
		a.booked[c.ID] = append(a.booked[c.ID], c.Key)
	}
	return true, nil
}

func (a *agency) step(name string) saga.Step[journey] {
	return saga.Step[journey]{
		Name: name, Timeout: 3 * time.Second, Retry: saga.Retry{Attempts: 3},
		Do: func(ctx context.Context, call saga.Call, j *journey) error {
			j.Booked = append(j.Booked, call.Key)
			_, err := a.service.Call(ctx, agencyCall{Call: call})
			if errors.Is(err, errBookedOut) {
				return saga.Permanent(err)
			}
			return err
		},
		Compensate: func(ctx context.Context, call saga.Call, _ *journey) error {
			_, err := a.service.Call(ctx, agencyCall{call, true})
			return err
		},
	}
}

func (a *agency) open(n *simtest.Node, cl *cluster.Cluster) (err error) {
	cfg := saga.Config[journey]{
		Name: "journey", Journal: n.Store(), Reminders: n.Store().Reminders(), Deadline: 90 * time.Second, Sharding: sharding.Config[any]{Shards: 6},
		Steps: []saga.Step[journey]{
			a.step("flight"), saga.Sleep[journey]("nap", 4*time.Second), a.step("hotel"), saga.Await[journey](permit, time.Minute, nil), a.step("car"),
		},
	}
	// A car can't be cancelled, and its few attempts often leave the booking in doubt.
	car := &cfg.Steps[4]
	car.Compensate, car.Retry.Attempts = nil, 2
	if a.branches {
		a.addBranches(&cfg)
	}
	a.sagas[n], err = saga.Start(cl, cfg)
	return err
}

// maxLegs is the limit of the loop, which some journeys exceed.
const maxLegs = 3

// addBranches repeats the flight for each leg, books a hotel only for several legs, and takes a train if no permit
// arrives.
func (a *agency) addBranches(cfg *saga.Config[journey]) {
	nap, hotel, wait, car := &cfg.Steps[1], &cfg.Steps[2], &cfg.Steps[3], &cfg.Steps[4]
	nap.Choose = func(j journey) string {
		if len(j.Booked) < j.Legs {
			return "flight"
		}
		return ""
	}
	hotel.If = func(j journey) bool { return j.Legs > 1 }
	*wait = saga.Await[journey](permit, 10*time.Second, nil)
	wait.OnTimeout, car.Next = "train", saga.End
	cfg.Steps = append(cfg.Steps, a.step("train"))
	cfg.MaxVisits, cfg.MaxConcurrentSteps = maxLegs, 2
	cfg.Finally = saga.Step[journey]{Name: "report", Timeout: 3 * time.Second, Do: func(ctx context.Context, call saga.Call, _ *journey) error {
		_, err := a.service.Call(ctx, agencyCall{Call: call})
		return err
	}}
}

// bookings returns the keys that a completed saga must have booked.
func (a *agency) bookings(id string, j journey) (keys []string) {
	steps := []string{"flight", "hotel", "car"}
	if a.branches {
		steps = []string{"flight", "flight:2", "flight:3", "too many"}[:j.Legs]
		if j.Legs > 1 {
			steps = append(steps, "hotel")
		}
		last := "car"
		if slices.Contains(j.Booked, "journey/"+id+"/train") {
			last = "train"
		}
		steps = append(steps, last)
		a.w.Sometimes("journeys by "+last, 1)
	}
	for _, step := range steps {
		keys = append(keys, "journey/"+id+"/"+step)
	}
	return keys
}

// travel begins a saga, and then mostly sends its signal, but sometimes cancels or forgets the saga.
func (a *agency) travel(c *simtest.Client, begun map[string]bool) {
	id := fmt.Sprint(c.Number())
	call := func(f func(ctx context.Context, s *saga.Sagas[journey]) error) error {
		_, err := simtest.Call(c, id, func(ctx context.Context, n *simtest.Node, _ string) (bool, error) {
			if a.sagas[n] == nil {
				return false, simtest.ErrRefused
			}
			return true, f(ctx, a.sagas[n])
		})
		return err
	}
	first := journey{Legs: 1 + int(crc32.ChecksumIEEE([]byte(id))%(maxLegs+1))}
	begun[id] = false
	begun[id] = call(func(ctx context.Context, s *saga.Sagas[journey]) error { return s.Begin(ctx, id, first) }) == nil
	c.Sleep(time.Duration(c.Rand().IntN(8000)) * time.Millisecond)
	switch c.Rand().IntN(8) {
	case 0:
	case 1:
		_ = call(func(ctx context.Context, s *saga.Sagas[journey]) error { return s.Cancel(ctx, id, "") })
	default:
		_ = call(func(ctx context.Context, s *saga.Sagas[journey]) error { return saga.Send(ctx, s, id, permit, true) })
	}
}

// ended reports whether a saga has ended, and checks its bookings if so. It doesn't wake the saga, unless that is parked.
func (a *agency) ended(s *saga.Sagas[journey], id string, acknowledged bool) (saga.Status, bool) {
	ctx := context.Background()
	state, status, err := s.Get(ctx, id)
	switch {
	case errors.Is(err, saga.ErrNotFound):
		require.False(a.w.T(), acknowledged, "the saga %s is lost", id)
		fallthrough
	case status == saga.Compensated:
		require.Empty(a.w.T(), a.booked[id], "the saga %s is %q", id, status)
	case status == saga.Completed:
		want := a.bookings(id, state)
		require.Equal(a.w.T(), want, state.Booked)
		require.Equal(a.w.T(), want, a.booked[id])
	case status == saga.Parked:
		page, _ := s.List(ctx, saga.Query{Status: saga.Parked})
		if i := slices.IndexFunc(page.Sagas, func(i saga.Info) bool { return i.ID == id }); i >= 0 {
			_ = a.resolve(ctx, s, page.Sagas[i]) // tried again in the next round
		}
		fallthrough
	default:
		return status, false
	}
	if a.branches {
		require.Equal(a.w.T(), status, a.reported[id], "the report of the saga %s", id)
	}
	return status, true
}

// resolve plays the operator of a parked saga. If a car is in doubt and isn't booked, the operator
// makes the agency refuse a late request, and compensates the saga.
func (a *agency) resolve(ctx context.Context, s *saga.Sagas[journey], parked saga.Info) error {
	if !parked.InDoubt {
		return s.Retry(ctx, parked.ID)
	}
	a.inDoubt++
	car := "journey/" + parked.ID + "/car"
	if slices.Contains(a.booked[parked.ID], car) {
		return s.Retry(ctx, parked.ID)
	}
	a.cancelled[car] = true
	return s.Compensate(ctx, parked.ID)
}

func TestEverySagaCompletesOrIsFullyCompensated(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simulateJourneys(t, false)
}

func TestEveryBranchingSagaCompletesOrIsCompensatedAlongItsPath(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simulateJourneys(t, true)
}

func simulateJourneys(t *testing.T, branches bool) {
	simtest.Run(t, 2, func(w *simtest.World) {
		a := &agency{w: w, booked: map[string][]string{}, cancelled: map[string]bool{}, sagas: map[*simtest.Node]*saga.Sagas[journey]{}}
		a.branches, a.reported = branches, map[string]saga.Status{}
		a.service = simtest.NewService(w, "agency", a.handle)
		a.service.Latency = time.Second // so that faults interrupt steps
		swarm := drawn(w)
		swarm.RequestLost, swarm.RequestLate, swarm.AnswerLost = 0.05, 0.05, 0.1
		w.SetSwarm(swarm)
		nodes, begun := w.Fleet(3, simtest.Clustered{Adjust: keepsRoll, Open: a.open}), map[string]bool{}
		w.Until("all are up", 2*time.Minute, w.AllUp(nodes...))
		done := w.Load(simtest.Load{Rate: 1, For: 40 * time.Second, Clients: 32}, func(c *simtest.Client) { a.travel(c, begun) })
		w.Chaos(50 * time.Second)
		w.Until("all are up again", 5*time.Minute, w.AllUp(nodes...))
		w.Until("the clients have ended", 10*time.Minute, done)

		counts, compensated := map[saga.Status]int{}, []string{}
		for round, open := 0, slices.Sorted(maps.Keys(begun)); len(open) > 0; round++ {
			require.Less(w.T(), round, 40, "these sagas don't end: %v", open)
			w.Run(15 * time.Second)
			nodes[0].Do(func() {
				open = slices.DeleteFunc(open, func(id string) bool {
					status, ended := a.ended(a.sagas[nodes[0]], id, begun[id])
					counts[status]++
					if status == saga.Compensated {
						compensated = append(compensated, id)
					}
					return ended
				})
			})
		}
		for _, status := range []saga.Status{saga.Completed, saga.Compensated} {
			w.Sometimes("sagas "+string(status), counts[status])
		}
		w.Sometimes("repeated bookings", a.repeated)
		w.Sometimes("sagas parked at their last step", a.inDoubt)
		w.Until("no saga is in memory", 5*time.Minute, simtest.That(func() bool {
			return !slices.ContainsFunc(nodes, func(n *simtest.Node) bool { return a.sagas[n].Stats().InMemory > 0 })
		}))
		w.Run(time.Minute) // so that late requests arrive
		for _, id := range compensated {
			require.Empty(w.T(), a.booked[id], "the saga %s was reported as compensated, but an action stands", id)
		}
	})
}
