package scenarios_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata"
	"github.com/troupe-go/troupe/internal/testing/short"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// registerModel is a register with a single copy. The input of an operation is what is written, 0
// for a read; the output is what is read.
var registerModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, input, output any) (bool, any) {
		if written := input.(int); written != 0 {
			return true, written
		}
		return state == output, state
	},
}

type register = ddata.LWWRegister[int]

// registered is the program under test: clients on all nodes read and write one register, always with a
// majority. Each write begins with a read, because otherwise a slow clock could make it lose to an
// earlier write.
type registered struct {
	*shared
	began   bool
	last    int // the last value written
	history []porcupine.Operation
	doubts  []porcupine.Operation // writes that failed, but may have an effect
}

func (r *registered) open(n *simtest.Node, cl *cluster.Cluster) error {
	data, err := ddata.Start(cl, ddata.Config{})
	if err != nil {
		return err
	}
	random := n.Rand("client")
	for range 3 {
		n.Go(func() {
			for !r.stopped {
				sleep(n, time.Duration(random.IntN(40))*time.Millisecond)
				if r.began && !r.stopped {
					r.act(key[register](data, "register"), random)
				}
			}
		})
	}
	return r.watch(n, cl)
}

func (r *registered) act(k ddata.Key[register], random *rand.Rand) {
	began := int64(r.w.Elapsed())
	now, err := k.Get(context.Background(), ddata.Majority)
	if err != nil {
		return
	}
	value, _ := now.Get()
	r.history = append(r.history, porcupine.Operation{Input: 0, Call: began, Output: value, Return: int64(r.w.Elapsed())})
	if random.IntN(2) == 0 {
		return
	}
	r.last++
	op := porcupine.Operation{Input: r.last, Call: int64(r.w.Elapsed()), Output: 0, Return: int64(never)}
	_, err = k.Update(context.Background(), ddata.Majority, func(now register) register { return now.Set(op.Input.(int)) })
	if err != nil {
		r.doubts = append(r.doubts, op)
		return
	}
	op.Return = int64(r.w.Elapsed())
	r.history = append(r.history, op)
}

// all returns the history, including the failed writes whose value somebody has read. The other failed
// writes can be treated as happening after everything else.
func (r *registered) all() []porcupine.Operation {
	all, read := r.history, map[int]bool{}
	for _, op := range r.history {
		read[op.Output.(int)] = true
	}
	for _, op := range r.doubts {
		if read[op.Input.(int)] {
			all = append(all, op)
		}
	}
	return all
}

// A register that is read and written with majorities behaves like a single copy, as long as the
// members don't change. A read sees every write that completed before it, and never an older value than
// an earlier read.
func TestMajoritiesAreLikeASingleCopy(t *testing.T) {
	short.Skip(t, "it is a campaign with random faults")
	simtest.Run(t, 2, func(w *simtest.World) {
		r := &registered{shared: sharedIn(w)}
		r.nodes = fleet(w, 3+2*int(w.Seed()%2), simtest.Clustered{Open: r.open})
		w.Until("all up", time.Minute, w.AllUp(r.nodes...))
		w.Run(settled)
		began := w.Elapsed()
		r.began = true
		s := simtest.DrawSwarm(w.Rand("swarm"))
		s.Crash, s.Leave, s.CutMax, s.PauseMax = 0, 0, 2*time.Second, 2*time.Second
		w.SetSwarm(s)
		w.Chaos(10*time.Second, r.nodes...)
		r.stopped = true
		w.Run(10 * time.Second) // operations end after 5 s
		w.Sometimes("a value was read", len(r.history))
		w.Sometimes("a write has failed", len(r.doubts))
		if r.changed < began {
			require.True(w.T(), porcupine.CheckOperations(registerModel, r.all()), "%d operations aren't linearizable", len(r.history))
			w.Sometimes("the members stayed", 1)
		}
	})
}

func TestARegisterIsCheckedForRealTime(t *testing.T) {
	write := func(value int, from, to int64) porcupine.Operation {
		return porcupine.Operation{Input: value, Call: from, Output: 0, Return: to}
	}
	read := func(value int, from, to int64) porcupine.Operation {
		return porcupine.Operation{Input: 0, Call: from, Output: value, Return: to}
	}
	for name, c := range map[string]struct {
		history []porcupine.Operation
		ok      bool
	}{
		"a read during a write":          {[]porcupine.Operation{write(1, 0, 10), read(0, 1, 5), read(1, 6, 9)}, true},
		"a read misses a write":          {[]porcupine.Operation{write(1, 0, 10), read(0, 11, 12)}, false},
		"a read sees less than another":  {[]porcupine.Operation{write(1, 0, 10), read(1, 1, 3), read(0, 4, 5)}, false},
		"a failed write has an effect":   {[]porcupine.Operation{write(1, 0, int64(never)), read(0, 5, 6), read(1, 7, 8)}, true},
		"a value that was never written": {[]porcupine.Operation{write(1, 0, 10), read(2, 11, 12)}, false},
	} {
		require.Equal(t, c.ok, porcupine.CheckOperations(registerModel, c.history), name)
	}
}
