// Command deliveries is the program with which a test hands unconfirmed deliveries over between the newest
// release and the working tree. The test builds it with both, so it may use only the API of the release.
//
// Each run is one round: every book stores an entry from each kind of producer, and then the process exits
// without confirming them. So the durable producers of the next round send those entries again.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/delivery"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/sqlite"
	"github.com/troupe-go/troupe/sharding"
)

// The books, each of which recovers its ids in another way.
const (
	inEvents   = "events"
	inSnapshot = "snapshot"
	inState    = "durable-state"
)

// The senders of entries.
const (
	durableForEntities = "durable entity producer"
	durablePlain       = "durable plain producer"
	forwarded          = "durable entity producer, through a till"
	volatile           = "entity producer that isn't durable"
	request            = "request"
)

var (
	books   = []string{inEvents, inSnapshot, inState}
	senders = []string{durableForEntities, durablePlain, forwarded, volatile, request}
)

type (
	// Entry is the message of a sender in a round.
	Entry struct {
		Sender string
		Round  int
	}
	// Book is the state of a book, and also its event.
	Book struct{ Entries []Entry }

	// keyed is a request to store an entry.
	keyed struct{ Entry }
	// touch stores the state again, and is answered with it.
	touch struct{ actor.Returns[Book] }
)

// CommandID implements [persistence.Identified].
func (k keyed) CommandID() persistence.CommandID {
	return persistence.CommandID{Key: fmt.Sprint("request-", k.Round)}
}

type bookkeeper struct {
	persistence.Effects[Book, Book]
	round  int
	stored chan<- struct{} // receives a value for each stored entry of the current round
}

func (b bookkeeper) Decide(s Book, command any) persistence.Effect[Book, Book] {
	add := func(e Entry, confirm func()) persistence.Effect[Book, Book] {
		return b.Persist(Book{append(slices.Clip(s.Entries), e)}).Then(func(*actor.Context, Book) {
			if e.Round == b.round {
				b.stored <- struct{}{}
			} else {
				confirm() // a duplicate has reached Decide, and the test will find it in the book
			}
		})
	}
	switch c := command.(type) {
	case delivery.Delivery[Entry]:
		return add(c.Message, c.Confirm)
	case keyed:
		return add(c.Entry, func() {})
	}
	return persistence.Reply(b.Persist(s), touch{}, s)
}

func (bookkeeper) Evolve(_, next Book) Book { return next }

// till forwards deliveries to a book.
type till struct {
	producer actor.PID // zero for an entity
	book     actor.Ref[any]
}

func (t till) PreStart(ctx *actor.Context) (err error) {
	if !t.producer.IsZero() {
		_, err = delivery.Consume[Entry](ctx, t.producer, delivery.ConsumerConfig{})
	}
	return err
}

func (t till) Receive(_ *actor.Context, msg any) { t.book.Tell(msg) }

// service is the node of one round.
type service struct {
	round        int
	sys          *actor.System
	store        *sqlite.Store
	books, tills *sharding.Sharding[any]
	stored       chan struct{}
}

func start(ctx context.Context, file string, round int) *service {
	registry := codec.NewRegistry()
	troupe.MustSucceed(codec.RegisterAll(registry, codec.Named[Entry]("books.Entry.v1"), codec.Named[Book]("books.Book.v1")))
	s := &service{round: round, store: troupe.Must(sqlite.Open(file, sqlite.Config{})), stored: make(chan struct{}, len(senders))}
	s.sys = troupe.Must(actor.NewSystem("books", actor.Config{Registry: registry}))
	cl := troupe.Must(cluster.Start(ctx, s.sys, cluster.Config{Listen: "127.0.0.1:0"}))
	accept := []actor.SpawnOption{troupe.Must(delivery.Accept[Entry](s.sys, delivery.ConsumerConfig{}))}
	s.books = troupe.Must(sharding.Start(cl, sharding.Config[any]{Name: "book", Options: accept, New: s.newBook}))
	s.tills = troupe.Must(sharding.Start(cl, sharding.Config[any]{Name: "till", Options: accept, New: func(e *sharding.Entity) actor.Receiver[any] {
		return till{book: s.books.Ref(e.ID())}
	}}))
	return s
}

func (s *service) newBook(e *sharding.Entity) actor.Receiver[any] {
	b := bookkeeper{round: s.round, stored: s.stored}
	cfg := persistence.Config[Book]{ID: e.ID(), Journal: s.store, Epoch: e.Epoch(), RememberCommands: 10}
	switch e.ID() {
	case inState:
		return persistence.NewState(b, cfg)
	case inSnapshot:
		cfg.Snapshots, cfg.SnapshotEvery, cfg.DeleteEvents = s.store, 1, true
	}
	return persistence.New(b, cfg)
}

// send sends the round's entry of one sender to a book, after that of the previous round if it can.
func (s *service) send(ctx context.Context, book, sender string) error {
	entry, queue := Entry{sender, s.round}, delivery.Durable{ID: book + "/" + sender, Store: s.store}
	entities := s.books
	switch sender {
	case request:
		s.books.Ref(book).Tell(keyed{Entry{sender, max(s.round-1, 1)}})
		s.books.Ref(book).Tell(keyed{entry})
		return nil
	case durablePlain:
		p := troupe.Must(delivery.NewProducer[Entry](s.sys, "", delivery.ProducerConfig{Durable: queue}))
		troupe.Must(actor.SpawnTyped(s.sys, "", func() actor.Receiver[any] { return till{p.PID(), s.books.Ref(book)} }))
		return p.Send(ctx, entry)
	case forwarded:
		entities = s.tills
	case volatile:
		queue = delivery.Durable{}
	}
	return troupe.Must(delivery.NewEntityProducer[Entry](s.sys, "", entities, delivery.EntityConfig{Durable: queue})).Send(ctx, book, entry)
}

// read returns the entries of a book. If the book saves snapshots, it waits for one that holds all ids.
func (s *service) read(ctx context.Context, book string) []Entry {
	last := troupe.Must(s.store.HighestSeq(ctx, book))
	for {
		state := troupe.Must(actor.Ask(ctx, s.books.Ref(book), touch{}))
		if book != inSnapshot || troupe.Must(s.store.LoadSnapshot(ctx, book, persistence.SeqMax)).Seq >= last {
			return state.Entries
		}
	}
}

func main() {
	file, round := flag.String("data", "", "the SQLite file"), flag.Int("round", 1, "the number of the round")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	s, entries := start(ctx, *file, *round), map[string][]Entry{}
	for _, book := range books {
		for _, sender := range senders {
			troupe.MustSucceed(s.send(ctx, book, sender))
			select {
			case <-s.stored:
			case <-ctx.Done():
				troupe.MustSucceed(fmt.Errorf("the book %s hasn't stored the entry of the %s: %w", book, sender, ctx.Err()))
			}
		}
		entries[book] = s.read(ctx, book)
	}
	troupe.MustSucceed(json.NewEncoder(os.Stdout).Encode(entries))
}
