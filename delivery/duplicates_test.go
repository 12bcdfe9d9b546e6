package delivery_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/persistencetest"
	"github.com/troupe-go/troupe/testkit"
)

func TestAnEntityConfirmsARedeliveryWithoutStoringIt(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		o.send(p, "main", 1)
		o.request(2 * o.remembered)
		o.restartBook()
		o.send(p, "main", 2).Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestAForwardedRedeliveryIsRecognisedHoweverACommandCarriesIt(t *testing.T) {
	for name, wrap := range map[string]func(parcel) any{"embedded": embedded, "held": held, "copied": copied} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(t *testing.T, o *office) {
				p, _ := o.producerFor(o.tills)
				first := o.send(p, "a", 1)
				o.tell(wrap(first), wrap(first))
				o.restartBook()
				o.tell(wrap(first))
				require.NoError(t, p.Send(t.Context(), "a", 2))
				if name == "copied" {
					first.Confirm()
				}
				o.tell(wrap(o.expect(2))) // the book has confirmed the duplicate
				o.request(2 * o.remembered)
				o.restartBook()
				o.tills.Ref("a").Tell(stopNow{})
				again := testkit.ExpectAs[parcel](o.probe)
				for ; again.Message != 2; again = testkit.ExpectAs[parcel](o.probe) {
					again.Confirm()
				}
				o.tell(wrap(again))
				again.Confirm()
				require.NoError(t, p.Close(t.Context()))
				o.requireEntries(1, 2)
			})
		})
	}
}

func TestTheRedeliveryOfAPlainProducerIsRecognised(t *testing.T) {
	for _, pulling := range []bool{false, true} {
		inOffice(t, func(t *testing.T, o *office) {
			p := testkit.Must(delivery.NewProducer[int](o.sys, "", delivery.ProducerConfig{WorkPulling: pulling, Durable: o.queue()}))
			startTill := func() actor.Ref[any] {
				return testkit.Must(actor.SpawnTyped(o.sys, "", func() actor.Receiver[any] { return till{o.probe.PID(), p.PID()} }))
			}
			first := startTill()
			require.NoError(t, p.Send(t.Context(), 1))
			o.tell(embedded(o.expect(1)))
			o.request(2 * o.remembered)
			o.restartBook()
			require.NoError(t, actor.GracefulStop(t.Context(), first))
			startTill()
			o.tell(embedded(o.expect(1)))
			for amount := 2; amount <= 2*o.remembered; amount++ {
				require.NoError(t, p.Send(t.Context(), amount))
				d := o.expect(amount)
				o.tell(embedded(d))
				d.Confirm()
			}
			require.NoError(t, p.Close(t.Context()))

			o.tell(copies{persistence.CommandID{Key: fmt.Sprint("request-", o.requests)}, 99}) // deliveries haven't displaced it
			o.requireEntries(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16)
		})
	}
}

func TestWithoutRememberCommandsEachRedeliveryIsHandled(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		o.remembered = 0
		p, stop := o.producerFor(o.tills)
		defer stop()
		d := o.send(p, "a", 1)
		o.tell(embedded(d), embedded(d), held(d), held(d), copied(d), copied(d))
		o.requireEntries(1, 1, 1, 1, 1, 1)
	})
}

func TestNewProducersNeitherRepeatNorDisplaceAnEarlierOne(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		wasDurable := o.durable
		p, stop := o.producerFor(o.books)
		o.send(p, "main", 1)
		stop()
		want := []int{1}
		o.durable = false
		for amount := 2; amount <= 2*o.remembered; amount++ {
			p, _ = o.producerFor(o.books)
			o.send(p, "main", amount).Confirm()
			require.NoError(t, p.Close(t.Context()))
			want = append(want, amount)
		}
		o.restartBook()
		o.durable = wasDurable
		p, _ = o.producerFor(o.books) // if it is durable, it resends the first message
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(want...)
	})
}

func TestDeliveriesOfDifferentEntitiesMayOvertakeEachOther(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, stop := o.producerFor(o.tills)
		defer stop()
		a, b, c := o.send(p, "a", 1), o.send(p, "b", 2), o.send(p, "c", 3)
		o.tell(embeds{c, ignored}, eraseBook{})
		o.restartBook()
		o.tell(embedded(b))
		o.restartBook()
		o.tell(copied(a))
		o.restartBook()
		o.tell(copied(a), embedded(b))
		o.requireEntries(2, 1)
		if o.durable {
			o.tell(embedded(c))
			require.NoError(t, p.Send(t.Context(), "c", 4))
			o.expect(4) // the book has confirmed the delivery that it had ignored before the deletion
			o.requireEntries(2, 1)
		}
	})
}

func TestADeliveryThatIsConfirmedEarlyMayBeOvertaken(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		first := o.send(p, "a", 1)
		first.Confirm()
		second := o.send(p, "a", 2)
		o.tell(embedded(second), embedded(first), embedded(first), embedded(second))
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(2, 1)
	})
}

func TestAnOvertakenDeliveryIsStoredOnceInANewStreamOrIncarnation(t *testing.T) {
	for name, wrap := range map[string]func(parcel) any{"embedded": embedded, "copied": copied} {
		t.Run(name, func(t *testing.T) {
			inOffice(t, func(t *testing.T, o *office) {
				p, _ := o.producerFor(o.tills)
				var all []any
				for amount := 1; amount <= 3; amount++ {
					d := o.send(p, "a", amount)
					d.Confirm()
					all = append(all, wrap(d))
					time.Sleep(time.Minute) // the idle stream ends
				}
				o.tell(all[2], all[0])
				o.restartBook()
				o.tell(all[1])
				o.restartBook()
				o.tell(all...)
				o.requireEntries(3, 1, 2)
			})
		})
	}
}

func TestAnOvertakenDeliveryIsStoredAfterADeletion(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		first := o.send(p, "a", 1)
		first.Confirm()
		second := o.send(p, "a", 2)
		o.tell(embedded(second), eraseBook{})
		o.restartBook()
		o.tell(embedded(first), embedded(second))
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1)
	})
}

func TestADeliveryThatIsOvertakenTooFarIsRefusedInsteadOfDropped(t *testing.T) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		o := openOffice(t, w, "events")
		p, _ := o.producerFor(o.tills)
		var late []parcel
		for n := range journals.MaxGaps + 4 {
			amount := max(2-n, 0)
			d := o.send(p, "a", amount)
			d.Confirm()
			if amount > 0 {
				late = append(late, d)
			} else {
				o.tell(held(d))
			}
		}
		o.tell(held(late[0]), held(late[0])) // the book still knows which stream has delivered the later ones
		o.restartBook()
		_, err := actor.AskAs[any](t.Context(), o.books.Ref("main").PID(), held(late[1]))
		require.ErrorContains(t, err, "later deliveries have overtaken it")
		require.NotErrorIs(t, err, persistence.ErrRepeated)
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(2)
	})
}

func TestACommandWithSeveralDeliveriesIsRefused(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		a, b := o.send(p, "a", 1), o.send(p, "b", 2)
		both := bundles{embeds: embeds{a, 3}, others: []parcel{a, b}}
		_, err := actor.Ask(t.Context(), o.books.Ref("main"), both)
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "send one command for each delivery")
		a.Confirm()
		b.Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries()
	})
}

// derives holds a delivery, and makes an id without a number from that of the delivery.
type derives struct{ embeds }

func (c derives) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: fmt.Sprint(c.embeds.CommandID())}
}

func TestACommandMayDeriveItsIDFromItsDelivery(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		o.tell(derives{embeds{d, 1}}, derives{embeds{d, 1}})
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1)
	})
}

func TestADeliveryThatIsStoredAfterItsConfirmationIsStoredOnce(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		late := o.send(p, "main", -1)
		o.restartBook()
		again := o.expect(-1)
		again.Confirm()
		o.send(p, "main", 2).Confirm()
		o.restartBook()
		o.tell(settles{&late, 1}, settles{&again, 1})
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(2, 1)
	})
}

func TestAForwardersStepsAreStoredOnceInAnyOrder(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		o.requireEntries() // starts the book
		o.faults.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtKept())
		o.tell(embedded(d))
		time.Sleep(time.Minute)
		o.tell(settles{&d, 2})
		o.tills.Ref("a").Tell(stopNow{})
		again := o.expect(1)
		o.tell(copies{again.CommandID(), 3}, settles{&again, 2}, embedded(again))
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2, 3)
	})
}

func TestEachStepWithACopyOfTheIDIsStoredOnce(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		d := o.send(p, "main", 1)
		d.Confirm()
		for range 2 {
			o.restartBook()
			o.tell(copies{d.CommandID(), 2})
			o.restartBook()
			o.tell(copiesAgain{copies{d.CommandID(), 3}})
		}
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2, 3)
	})
}

func TestAForwardersSecondStepIsStoredOnceIfItWasInDoubt(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		o.tell(embedded(d))
		o.faults.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtKept())
		o.tell(settles{&d, 2})
		time.Sleep(time.Minute)
		o.tell(settles{&d, 2}, settles{&d, 2})
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestASecondStepFollowsAFirstOneThatWasInDoubt(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		o.requireEntries() // starts the book
		o.faults.FailNext(1, persistencetest.OpAppend, persistencetest.DoubtKept())
		o.tell(embedded(d))
		time.Sleep(time.Minute)
		o.tell(embedded(d), settles{&d, 2})
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestALateConfirmationDoesNotMakeADuplicateNew(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		late := o.send(p, "main", -1)
		o.restartBook()
		again := o.expect(-1)
		o.tell(settles{&again, 1})
		again.Confirm()
		o.send(p, "main", 2).Confirm()
		late.Confirm()
		o.tell(settles{&late, 1})
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestALateCommandIsADuplicateOfItsOwnRedelivery(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		late := o.send(p, "a", 1)
		o.tell(embeds{late, ignored})
		o.tills.Ref("a").Tell(stopNow{})
		again := o.expect(1)
		o.tell(embedded(again))
		again.Confirm()
		next := o.send(p, "a", 2)
		o.tell(embedded(next), embedded(late))
		next.Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestEachEntityStoresADeliveryThatIsForwardedToSeveral(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d, books := o.send(p, "a", 1), []string{"x", "y", "z"}
		for _, command := range []any{embedded(d), embedded(d), settles{&d, 2}} {
			for _, book := range books {
				o.books.Ref(book).Tell(command)
			}
		}
		require.NoError(t, p.Close(t.Context()))
		for _, book := range books {
			o.requireEntriesOf(book, 1, 2)
		}
	})
}

func TestASecondStepIsNoDuplicate(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		first := o.send(p, "main", 1)
		o.tell(embeds{first, 10}, embeds{first, 11}, copies{first.CommandID(), 12})
		first.Confirm()
		postponed := o.send(p, "main", -2)
		postponed.Confirm()
		o.send(p, "main", 3).Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.restartBook()
		o.tell(first)
		o.expect(1)
		o.tell(held(postponed))
		o.requireEntries(1, 10, 11, 12, 3, 1, -2)

		o.tell(eraseBook{}, settles{&first, 13})
		o.requireEntries(13)
	})
}

func TestTheSecondStepOfAForwardedDeliveryNeedsAnotherType(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		o.tell(embedded(d))
		o.restartBook()
		o.tell(embeds{d, 10}, settles{&d, 11})
		d = o.send(p, "a", 2)
		o.tell(copied(d), copies{d.CommandID(), 20}, copiesAgain{copies{d.CommandID(), 21}}, settles{&d, 22})
		d.Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 11, 2, 21, 22)
	})
}

func TestAForwarderThatAsksReceivesTheReplyAndConfirmsItself(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.tills)
		d := o.send(p, "a", 1)
		require.NoError(t, p.Send(t.Context(), "a", 2))
		for range 2 {
			require.Equal(t, 1, testkit.Must(actor.Ask(t.Context(), o.books.Ref("main"), asksToStore{holds: held(d).(holds)})))
		}
		o.probe.ExpectNoMessage(time.Second) // the next message waits for the confirmation
		d.Confirm()

		d = o.expect(2)
		o.tell(embedded(d))
		_, err := actor.AskAs[any](t.Context(), o.books.Ref("main").PID(), embedded(d))
		require.ErrorIs(t, err, persistence.ErrRepeated, "a command that can confirm itself is answered too")
		require.NoError(t, p.Send(t.Context(), "a", 3))
		o.probe.ExpectNoMessage(time.Second) // the forwarder may still have to ask another book
		d.Confirm()
		o.expect(3).Confirm()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries(1, 2)
	})
}

func TestARedeliveryDoesNotBringDeletedDataBack(t *testing.T) {
	inOffice(t, func(t *testing.T, o *office) {
		p, _ := o.producerFor(o.books)
		o.send(p, "main", 1)
		o.tell(eraseBook{})
		o.request(2 * o.remembered)
		o.restartBook()
		require.NoError(t, p.Close(t.Context()))
		o.requireEntries()
	})
}

func TestProducersOfSystemsWithOneSeedHaveDifferentIDs(t *testing.T) {
	firstID := func() persistence.CommandID {
		sys := testkit.New(t, actor.Config{Seed: 1})
		probe := testkit.NewProbe(t, sys)
		p := testkit.Must(delivery.NewProducer[int](sys, "", delivery.ProducerConfig{}))
		testkit.Must(actor.SpawnTyped(sys, "", func() actor.Receiver[any] { return till{probe.PID(), p.PID()} }))
		require.NoError(t, p.Send(t.Context(), 1))
		d := testkit.ExpectAs[parcel](probe)
		d.Confirm()
		require.NoError(t, p.Close(t.Context()))
		return d.CommandID()
	}
	require.NotEqual(t, firstID(), firstID())
}
