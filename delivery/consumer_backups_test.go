package delivery

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/testkit"
)

// These tests replace the backups of entities with fakes, so that they can choose when each copy
// finishes. The file sharding/backups_test.go tests consumers together with real backups.

// fakeBackup is the backup of an entity whose state has changed. It holds all calls until the test
// completes the copy.
type fakeBackup struct {
	mu       sync.Mutex
	finished bool
	err      error // result of the copy; valid once finished is set
	held     []func(error)
}

func (b *fakeBackup) HoldCall(then func(error)) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.finished:
		b.held = append(b.held, then)
	case b.err != nil:
		go then(b.err)
	default:
		return false
	}
	return true
}

// complete passes err, the result of the copy, to the calls that wait for it.
func (b *fakeBackup) complete(err error) {
	b.mu.Lock()
	held := b.held
	b.held, b.finished, b.err = nil, true, err
	b.mu.Unlock()
	for _, then := range held {
		then(err)
	}
}

// finish completes the copy, and waits until all actors have reacted.
func (b *fakeBackup) finish(err error) {
	b.complete(err)
	synctest.Wait()
}

// forwarding holds a producer and its consumer. The consumer's parent forwards each delivery to a
// probe, so the test plays the entities that receive it. The probe also receives the consumer's
// actor.Terminated.
type forwarding struct {
	t        *testing.T
	sys      *actor.System
	probe    *testkit.Probe
	producer *Producer[int]
	consumer actor.PID
}

// forwardingTick is the interval of the consumer's ticks. It is longer than every other wait in
// these tests, so a tick can't hide a missing notice.
const forwardingTick = time.Minute

// withForwarding runs test in virtual time, after the producer has accepted the messages 1 and 2.
func withForwarding(t *testing.T, cfg actor.Config, test func(t *testing.T, f *forwarding)) {
	synctest.Test(t, func(t *testing.T) {
		sys := testkit.New(t, cfg)
		f := &forwarding{t: t, sys: sys, probe: testkit.NewProbe(t, sys), producer: testkit.Must(NewProducer[int](sys, "", ProducerConfig{}))}
		defer func() { // otherwise the system's stop would report the messages that a test leaves unconfirmed
			cancelled, cancel := context.WithCancel(t.Context())
			cancel()
			_ = f.producer.Close(cancelled)
		}()
		f.startConsumer()
		require.NoError(t, f.producer.Send(t.Context(), 1))
		require.NoError(t, f.producer.Send(t.Context(), 2))
		test(t, f)
	})
}

// startConsumer starts another consumer with a parent of its own, and sets f.consumer.
func (f *forwarding) startConsumer() {
	testkit.Must(f.sys.Spawn("", func() actor.Actor { return forwarder{f} }))
	synctest.Wait()
}

type forwarder struct{ *forwarding }

func (f forwarder) PreStart(ctx *actor.Context) (err error) {
	f.consumer, err = Consume[int](ctx, f.producer.PID(), ConsumerConfig{RetryEvery: forwardingTick})
	if err == nil {
		ctx.Watch(f.consumer)
	}
	return err
}

func (f forwarder) Receive(ctx *actor.Context) { ctx.Tell(f.probe.PID(), ctx.Message()) }

// expect returns the next delivery, which must hold message. It calls AwaitCopy for each of the
// receivers, as an entity with backups does before it handles a delivery.
func (f *forwarding) expect(message int, receivers ...*fakeBackup) Delivery[int] {
	f.t.Helper()
	d := testkit.ExpectAs[Delivery[int]](f.probe)
	require.Equal(f.t, message, d.Message)
	for _, b := range receivers {
		d.attempt.AwaitCopy(b)
	}
	return d
}

func TestAConsumerForgetsTheReceiversOfAFinishedDelivery(t *testing.T) {
	for name, finish := range map[string]func(*forwarding, Delivery[int], *fakeBackup){
		"confirmed at once": func(_ *forwarding, d Delivery[int], b *fakeBackup) {
			b.finish(nil)
			d.Confirm()
		},
		"confirmed after the copy": func(_ *forwarding, d Delivery[int], b *fakeBackup) {
			d.Confirm()
			b.finish(nil)
		},
		"the consumer has stopped": func(f *forwarding, _ Delivery[int], _ *fakeBackup) {
			f.sys.StopActor(f.consumer)
			testkit.ExpectAs[actor.Terminated](f.probe)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withForwarding(t, actor.Config{}, func(t *testing.T, f *forwarding) {
				early, late := &fakeBackup{}, &fakeBackup{}
				d := f.expect(1, early)
				finish(f, d, early)
				d.attempt.AwaitCopy(late)
				weakEarly, weakLate := weak.Make(early), weak.Make(late)
				synctest.Wait()
				runtime.GC()
				require.Nil(t, weakEarly.Value(), "the consumer keeps the backup of a receiver alive")
				require.Nil(t, weakLate.Value(), "the consumer keeps the backup of a late receiver alive")
				runtime.KeepAlive(d) // a program may keep a delivery, which refers to its consumer
			})
		})
	}
}

func TestARepeatedConfirmationLeavesTheReceiversOfTheNextDelivery(t *testing.T) {
	withForwarding(t, actor.Config{}, func(t *testing.T, f *forwarding) {
		firstBackup, secondBackup := &fakeBackup{}, &fakeBackup{}
		first := f.expect(1, firstBackup)
		first.Confirm()
		firstBackup.finish(nil)
		second := f.expect(2, secondBackup)
		first.Confirm()
		second.Confirm()
		require.False(t, second.attempt.IsConfirmed())
		secondBackup.finish(nil)
		require.True(t, second.attempt.IsConfirmed())
	})
}

func TestAStoppingConsumerWaitsForTheLastCopyOnlyForALimitedTime(t *testing.T) {
	for name, c := range map[string]struct {
		copyTakes time.Duration
		copyErr   error
		stopTakes time.Duration
		next      int // first message that the next consumer receives
	}{
		"the copy is in time":  {copyTakes: lastCopyWithin - time.Millisecond, stopTakes: lastCopyWithin - time.Millisecond, next: 2},
		"the copy is too late": {copyTakes: lastCopyWithin + time.Millisecond, stopTakes: lastCopyWithin, next: 1},
		"the copy fails":       {copyTakes: time.Second, copyErr: errors.New("no holder"), stopTakes: time.Second, next: 1},
	} {
		t.Run(name, func(t *testing.T) {
			withForwarding(t, actor.Config{}, func(t *testing.T, f *forwarding) {
				backup := &fakeBackup{}
				d := f.expect(1, backup)
				d.Confirm()
				began := time.Now()
				time.AfterFunc(c.copyTakes, func() { backup.complete(c.copyErr) })
				f.sys.StopActor(f.consumer)
				testkit.ExpectAs[actor.Terminated](f.probe)
				require.Equal(t, c.stopTakes, time.Since(began))
				f.probe.ExpectNoMessage(time.Second) // a late copy finishes meanwhile
				require.Equal(t, c.next == 2, d.attempt.IsConfirmed())
				f.startConsumer()
				f.expect(c.next)
			})
		})
	}
}

func TestAHeldConfirmationWhoseNoticeIsLostIsReleasedAtATick(t *testing.T) {
	var lost atomic.Int32
	losesNotices := &access.Observer{Send: func(s access.Sending) (any, error) {
		if _, isNotice := s.Message.(*heldConfirmation); isNotice {
			lost.Add(1)
			// A refused message would upset testkit's count of messages, so send one without an effect.
			return afterConfirm{}, nil
		}
		return s.Message, nil
	}}
	withForwarding(t, access.Observe(actor.Config{}, losesNotices), func(t *testing.T, f *forwarding) {
		backup := &fakeBackup{}
		d := f.expect(1, backup)
		d.Confirm()
		f.probe.ExpectNoMessage(forwardingTick + time.Second) // a tick releases nothing before the copy is made
		backup.finish(nil)
		require.EqualValues(t, 1, lost.Load())
		f.probe.ExpectNoMessage(forwardingTick - 2*time.Second) // the next tick is now a second away
		f.expect(2)
		require.True(t, d.attempt.IsConfirmed())
	})
}

func TestADeliveryToSeveralEntitiesIsConfirmedWhenAllTheirCopiesAreMade(t *testing.T) {
	for _, order := range [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}} {
		for madeBefore := range len(order) { // how many copies are made before the confirmation
			t.Run(fmt.Sprintf("order %v, %d made before", order, madeBefore), func(t *testing.T) {
				withForwarding(t, actor.Config{}, func(t *testing.T, f *forwarding) {
					backups := []*fakeBackup{{}, {}, {}}
					d := f.expect(1, backups...)
					for _, i := range order[:madeBefore] {
						backups[i].finish(nil)
					}
					d.Confirm()
					for _, i := range order[madeBefore:] {
						f.probe.ExpectNoMessage(time.Second)
						require.False(t, d.attempt.IsConfirmed(), "copy %d is missing", i)
						backups[i].finish(nil)
					}
					require.True(t, d.attempt.IsConfirmed())
					f.expect(2)
				})
			})
		}
	}
}

func TestADeliveryToSeveralEntitiesIsRepeatedIfOneOfTheirCopiesFails(t *testing.T) {
	for failing := range 3 {
		t.Run(fmt.Sprint("copy ", failing), func(t *testing.T) {
			withForwarding(t, actor.Config{}, func(t *testing.T, f *forwarding) {
				backups := []*fakeBackup{{}, {}, {}}
				d := f.expect(1, backups...)
				d.Confirm()
				backups[failing].finish(errors.New("no holder")) // the later successes must not hide this
				for i, b := range backups {
					if i != failing {
						b.finish(nil)
					}
				}
				require.ErrorContains(t, testkit.ExpectAs[actor.Terminated](f.probe).Cause, "no holder")
				f.startConsumer()
				f.expect(1)
			})
		})
	}
}
