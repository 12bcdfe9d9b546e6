package saves_test

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/reminder"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/sharding/remember"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// This file tests the setting Save together with other features.

// hostOf returns the running host on which a meter runs, or nil. It sends the meter no message.
func (w *town) hostOf(id string) (host *simtest.Node) {
	for _, n := range w.hosts {
		if meters := w.metersOf(n); n.Alive() && !n.Paused() && meters != nil {
			n.Do(func() {
				if slices.Contains(meters.EntityIDs(meters.ShardOf(id)), id) {
					host = n
				}
			})
		}
	}
	return host
}

// poll is like Until, for a condition that has to run on a node.
func (w *town) poll(what string, holds func() bool) {
	for began := w.Elapsed(); !holds(); w.Run(100 * time.Millisecond) {
		w.require(w.Elapsed()-began < 3*time.Minute, "not within three minutes: %s", what)
	}
}

// forgetAll makes the cluster lose all that it has in memory, in the harshest way that the mode must survive.
func (w *town) forgetAll() {
	if w.backups > 0 {
		w.stop(slices.DeleteFunc(slices.Clone(w.hosts), func(n *simtest.Node) bool { return !n.Alive() })...)
	}
	w.blackOut()
}

func TestARememberedEntityStartsAgainWithItsState(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		w.config.Remember = remember.InCluster
		w.open(3)
		w.must("gas", order{Add: 1})
		w.Run(3 * time.Second) // the other hosts learn that the entity is remembered
		w.Crash(w.must("gas", order{Add: 2}))
		w.poll("the meter runs again", func() bool { return w.hostOf("gas") != nil })
		w.expect("gas", 3)
	})
}

func TestDeleteAndPassivateEndARememberedEntity(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		w.config.Remember, w.config.Shards = remember.InCluster, 1
		w.open(3)
		for _, id := range []string{"deleted", "passivated", "running"} {
			w.must(id, order{Add: 1})
		}
		w.Run(3 * time.Second)
		w.must("deleted", order{Delete: true})
		host := w.must("passivated", order{Add: 1, Passivate: true})
		w.Run(3 * time.Second)
		w.Crash(host)
		w.poll("the remaining meter runs again", func() bool { return w.hostOf("running") != nil })
		w.Run(5 * time.Second)
		w.require(w.hostOf("deleted") == nil && w.hostOf("passivated") == nil, "a meter that has ended runs again")
		w.expect("deleted", 0)
		w.expect("passivated", 2)
	})
}

// withLeases runs script with each kind of lease. The leases are in the world's database.
func withLeases(t *testing.T, modes []mode, script func(w *town)) {
	for _, kind := range []string{"Leases", "LeasePerShard", "LeaseFailover"} {
		t.Run(kind, func(t *testing.T) {
			inTown(t, 1, modes, func(w *town) {
				w.extend = func(n *troupe.Node, c *sharding.Config[order]) {
					nodes := w.Nodes()
					own := nodes[slices.IndexFunc(nodes, func(s *simtest.Node) bool { return s.Addr() == n.System().Addr() })]
					c.Leases, c.LeasePerShard, c.LeaseFailover = own.Store().Leases(), kind == "LeasePerShard", kind == "LeaseFailover"
				}
				w.open(3)
				w.expect("gas", 0)
				script(w)
			})
		})
	}
}

func TestWithLeasesAStateSurvivesAMoveAndAPause(t *testing.T) {
	withLeases(t, []mode{inTable, inDatabaseWithBackups}, func(w *town) {
		w.stop(w.must("gas", order{Add: 1}))
		w.settle()
		w.expect("gas", 1)
		paused := w.must("gas", order{Add: 1})
		w.Pause(paused, 0)
		w.expect("gas", 2)
		w.must("gas", order{Add: 1})
		w.Resume(paused) // with backups, it still has an unsaved state
		w.Run(10 * time.Second)
		w.forgetAll()
		w.expect("gas", 3)
	})
}

// With backups, the store lacks the answered state when all hosts lose their leases.
func TestALostLeaseCostsNoAnswer(t *testing.T) {
	withLeases(t, []mode{inTable, inTableWithBackups, inDatabaseWithBackups}, func(w *town) {
		w.must("gas", order{Add: 1})
		w.table.service.Outage(30 * time.Second)
		w.Outage(30 * time.Second)
		w.poll("the lost lease stops the meter", func() bool { return w.hostOf("gas") == nil })
		w.Run(30 * time.Second)
		w.expect("gas", 1)
		w.forgetAll()
		w.expect("gas", 1)
	})
}

// The messages of a tank, apart from reminder.Delivery and delivery.Delivery[int].
type (
	pour struct {
		actor.Returns[int]
		Litres int
	}
	gauge struct{ stream.Yields[int] } // follows the level
)

// tank is an entity that receives the messages of other components. Each of them adds to its level.
type tank struct {
	level   dial
	watcher *stream.Emitter[int]
}

func (t *tank) WarmState() handoff.State { return handoff.Of(&t.level) }

func (t *tank) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case pour:
		t.level.Total += m.Litres
		actor.Reply(ctx, m, t.level.Total)
	case reminder.Delivery:
		t.level.Total += 10
		actor.Reply(ctx, m, reminder.Done{})
	case delivery.Delivery[int]:
		t.level.Total += m.Message
		m.Confirm()
	case gauge:
		t.watcher = stream.NewEmitter(ctx, m, stream.EmitterConfig{})
	}
	if t.watcher != nil {
		_ = t.watcher.Emit(t.level.Total) // the consumer reports the stream's end
	}
}

// depot is a town that also has one tank, whose level begins at 1.
type depot struct {
	*town
	// These belong to the current process of the office.
	tanks     *troupe.Entities[any]
	reminders *reminder.Service[any]
}

const tankID = "oil"

func openDepot(w *town) *depot {
	d := &depot{town: w}
	w.extend = func(n *troupe.Node, meters *sharding.Config[order]) {
		troupe.MustSucceed(n.Register(troupe.Named[pour]("Pour"), troupe.Named[gauge]("Gauge")))
		reminders := troupe.Must(troupe.Reminders[any](n, "tank", nil))
		accept := troupe.Must(delivery.AcceptAs(n.System(), delivery.ConsumerConfig{}, func(m delivery.Delivery[int]) any { return m }))
		c := sharding.Config[any]{Role: meters.Role, Shards: 1, Backups: meters.Backups, Save: meters.Save, Options: []actor.SpawnOption{accept}}
		tanks := troupe.Must(troupe.Sharded(n, "tank", func(*troupe.Entity) actor.Receiver[any] { return &tank{} }, c))
		if n.HasRole("office") {
			d.tanks, d.reminders = tanks, reminders
		}
	}
	w.open(3)
	d.requireLevel(1, 1)
	return d
}

// requireLevel pours some litres into the tank, and checks its answer.
func (d *depot) requireLevel(litres, want int) {
	var level int
	var err error
	d.poll("the tank answers", func() bool {
		d.office.Do(func() {
			level, err = actor.AskAs[int](context.Background(), d.tanks.Ref(tankID), any(pour{Litres: litres}))
		})
		return err == nil
	})
	d.require(level == want, "the tank has the level %d, want %d", level, want)
}

// requireKept checks that a component's message, which adds 10, is confirmed only when its change is safe. send runs
// during an outage of the store. Without backups, the tank drops the change, so the message must come again.
func (d *depot) requireKept(send func(), isConfirmed func() bool) {
	const outage = 10 * time.Second
	began := d.Elapsed()
	d.outage(outage)
	d.office.Go(send)
	d.poll("the message is confirmed", isConfirmed)
	d.require(d.Elapsed()-began >= outage == (d.backups == 0), "the confirmation came after %v of the outage", d.Elapsed()-began)
	if d.backups > 0 {
		d.Run(outage) // a stop needn't outlast an outage
	}
	d.forgetAll()
	d.requireLevel(0, 11)
}

// The reminders are in the world's database, so only the table can fail without them.
func TestAReminderIsDoneOnlyWhenItsChangeIsSafe(t *testing.T) {
	inTown(t, 1, tables, func(w *town) {
		d, isSet := openDepot(w), false
		d.requireKept(func() {
			isSet = d.reminders.Set(context.Background(), reminder.Reminder{Entity: tankID, Name: "refill", At: w.Now()}) == nil
		}, func() (isDone bool) {
			if isSet {
				w.office.Do(func() {
					pending, err := d.reminders.List(context.Background(), tankID)
					isDone = err == nil && len(pending) == 0
				})
			}
			return isDone
		})
	})
}

func TestADeliveryIsConfirmedOnlyWhenItsChangeIsSafe(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		d, isConfirmed := openDepot(w), false
		d.requireKept(func() {
			producer := troupe.Must(delivery.NewEntityProducer[int](w.office.System(), "pump", d.tanks, delivery.EntityConfig{}))
			isConfirmed = producer.SendConfirmed(context.Background(), tankID, 10) == nil
		}, func() bool { return isConfirmed })
	})
}

func TestAFeedCommitsARecordOnlyWhenItsChangeIsSafe(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		d, topic := openDepot(w), feedtest.NewTopic("refills", 1)
		w.office.Do(func() {
			decode := func(*feed.Record) (any, error) { return pour{Litres: 10}, nil }
			troupe.Must(feed.Start(w.office.Cluster(), d.tanks, feed.Config[any]{Name: "refills", Source: topic.Source("depot"), Decode: decode}))
		})
		topic.Append(0, []byte("petrol"), nil) // before its first record, a feed needs the database itself
		w.poll("the feed has begun", func() bool { return topic.Committed("depot", 0) == 1 })
		d.requireKept(func() { topic.Append(0, []byte(tankID), nil) }, func() bool { return topic.Committed("depot", 0) == 2 })
	})
}

func TestAStreamShowsNoChangeThatIsDropped(t *testing.T) {
	inTown(t, 1, []mode{inTable, inDatabase}, func(w *town) {
		d := openDepot(w)
		var levels []int
		var end error
		w.office.Go(func() {
			for level, err := range stream.Ask(context.Background(), actor.Narrow[gauge](d.tanks.Ref(tankID).PID()), gauge{}) {
				end = err
				if err == nil {
					levels = append(levels, level)
				}
			}
		})
		w.poll("the stream has begun", func() bool { return len(levels) == 1 })
		d.requireLevel(1, 2)
		w.outage(10 * time.Second)
		w.office.Do(func() { d.tanks.Ref(tankID).Tell(pour{Litres: 10}) })
		w.poll("the stream has ended", func() bool { return end != nil })
		w.require(slices.Equal(levels, []int{1, 2}) && errors.Is(end, stream.ErrInterrupted), "the stream had %v, and ended with %v", levels, end)
		d.requireLevel(0, 2)
	})
}

// The only host has neither a holder nor a store, so an answer would otherwise wait.
func TestWithAnswerBeforeBackupOnlyWhenSafeWaitsAndTheStateIsKept(t *testing.T) {
	inTown(t, 1, []mode{inTableWithBackups, inDatabaseWithBackups}, func(w *town) {
		w.config.AnswerBeforeBackup = true
		w.open(1)
		w.must("gas", order{})
		w.outage(20 * time.Second)
		w.must("gas", order{Add: 1, Announces: true})
		w.Run(15 * time.Second)
		w.require(w.announced == nil, "%v is announced during the outage", w.announced)
		w.poll("the total is announced", func() bool { return w.announced != nil })
		w.must("gas", order{Add: 1})
		w.forgetAll()
		w.expect("gas", 2)
	})
}

func TestWaitingAnswersAndUnsavedStatesCountAgainstTheMemoryLimit(t *testing.T) {
	const meters = 500
	inTown(t, 1, []mode{inTable}, func(w *town) {
		limited := w.Swarm()
		limited.MemoryLimit = 16 << 20
		w.SetSwarm(limited)
		w.open(1)
		w.addToAll(meters)
		account := access.System(w.hosts[0].System()).Account
		w.Run(5 * time.Second)
		before := account.Used()
		w.outage(10 * time.Second)
		for i := range meters {
			w.tell(strconv.Itoa(i), order{Add: 1, Announces: true})
		}
		w.Run(2 * time.Second)
		during := account.Used()
		w.Run(30 * time.Second)
		w.require(during > before && account.Used() <= before, "%d bytes are counted before the outage, %d during it, and %d after it", before, during, account.Used())
	})
}

func TestAHostThatRunsOutOfMemoryLosesNoAnswer(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		limited := w.Swarm()
		limited.MemoryLimit = 16 << 20
		w.SetSwarm(limited)
		w.open(2)
		w.Burst(w.must("gas", order{Add: 1}), 10*time.Second)
		answered, failed := 1, 0
		for began := w.Elapsed(); w.Elapsed()-began < 12*time.Second; w.Run(200 * time.Millisecond) {
			if _, err := w.ask("gas", order{Add: 1}); err == nil {
				answered++
			} else {
				failed++
			}
		}
		w.require(failed > 0, "the host has refused no order")
		w.forgetAll()
		total := w.read("gas")
		w.require(answered <= total && total <= answered+failed, "the meter reads %d after %d answers and %d failures", total, answered, failed)
	})
}

// The idle meter has stopped for the move when the busy one makes the shard stay. With backups, its state is still
// unsaved then, and nothing starts it again.
func TestACancelledHandOffKeepsTheStates(t *testing.T) {
	inTown(t, 1, allModes, func(w *town) {
		w.config.WholeShards, w.config.Shards = true, 1
		w.open(2)
		w.must("busy", order{Add: 1})
		host := w.must("idle", order{Add: 1})
		if w.backups > 0 {
			w.outage(10 * time.Second)
		}
		w.tell("busy", order{Add: 1, After: 6 * time.Second})
		w.tell("idle", order{Add: 1})
		w.Run(100 * time.Millisecond)
		other := w.hosts[1-slices.Index(w.hosts, host)].Cluster().Self()
		w.office.Go(func() { _ = w.metersOf(w.office).Move(context.Background(), 0, other) })
		w.poll("the idle meter has stopped", func() bool { return w.hostOf("idle") == nil })
		w.poll("the shard serves again", func() bool { _, err := w.ask("new", order{}); return err == nil })
		w.require(w.hostOf("new") == host, "the shard has moved")
		w.Run(20 * time.Second)
		w.blackOut()
		w.expect("idle", 2)
		w.expect("busy", 2)
	})
}

type stateless struct{}

func (stateless) Receive(*actor.Context, order) {}

type logbook struct{ persistence.StateEffects[dial] }

func (l logbook) Decide(dial, order) persistence.Effect[dial, dial] { return l.None() }

// textStore has the methods of a store for strings. Nothing calls them.
type textStore struct{ sharding.StateStore[string] }

func TestStartRefusesWhatCannotBeSaved(t *testing.T) {
	inTown(t, 1, []mode{inTable, inDatabase}, func(w *town) {
		w.extend = func(n *troupe.Node, valid *sharding.Config[order]) {
			if !n.HasRole("host") {
				return
			}
			refused := func(err error, cause string) {
				w.require(err != nil && strings.Contains(err.Error(), "Save") && strings.Contains(err.Error(), cause), "the error is %v, want %q", err, cause)
			}
			start := func(name string, store sharding.Saving, receiver actor.Receiver[order]) error {
				c := *valid
				c.Save = store
				_, err := troupe.Sharded(n, name, func(*troupe.Entity) actor.Receiver[order] { return receiver }, c)
				return err
			}
			_, err := troupe.DurableState(n, "durable", logbook{}, troupe.EntityConfig[dial, order]{Sharding: *valid})
			refused(err, "are persistent")
			refused(start("stateless", valid.Save, stateless{}), "a method WarmState")
			refused(start("text", sharding.In[string](textStore{}), &meter{}), "the store is for a *string, but WarmState names a *saves_test.dial")
			refused(start("nil", sharding.In[dial](nil), &meter{}), "the store is nil")
		}
		w.open(1)
	})
}
