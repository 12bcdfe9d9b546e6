//go:build unix

package cassandra_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/local/errclass"
	"github.com/troupe-go/troupe/internal/local/errclass/clusterclass"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra"
	"github.com/troupe-go/troupe/persistence/projection"
)

const (
	entityType = "diary"
	entryName  = "diary.Entry.v1"
	askTimeout = 3 * time.Second
)

type (
	command interface{ isCommand() }
	// write stores an entry and sends a note about it to another diary. The answer is the entry's number.
	write struct {
		actor.Returns[uint64]
		Key, To string
	}
	note struct{ Key string }

	// entry is the event of both commands. To is empty for a note. The entries of a diary are numbered from 1. The journal's
	// sequence numbers differ, because they also count the records of durable messages.
	entry struct {
		Number  uint64
		Key, To string
	}
)

func (write) isCommand() {}
func (note) isCommand()  {}

var messages = []codec.Registration{troupe.Named[write]("diary.Write.v1"), troupe.Named[note]("diary.Note.v1"), troupe.Named[entry](entryName)}

// diary is an entity whose state is the number of its events. It doesn't deduplicate, so its history shows every repetition.
type diary struct {
	persistence.Effects[uint64, entry]
	others persistence.Outbox[command]
	flawed bool
}

func (diary) Evolve(events uint64, _ entry) uint64 { return events + 1 }

func (d diary) Decide(events uint64, cmd command) persistence.Effect[uint64, entry] {
	switch c := cmd.(type) {
	case write:
		message := d.others.To(c.To, note{c.Key})
		effect := d.Persist(entry{events + 1, c.Key, c.To}).Send(message)
		if d.flawed && events%flawEvery == 0 {
			effect = effect.Send(message)
		}
		return persistence.Reply(effect, c, events+1)
	case note:
		return d.Persist(entry{Number: events + 1, Key: c.Key})
	}
	return d.Unhandled()
}

// service is the program of a node.
type service struct {
	clock     drill.SkewedClock // of the journal
	sightings string            // the file to which the projection appends
	flawed    bool
}

func runNode() {
	s := &service{}
	drivers := []persistence.Driver{cassandra.Driver{Config: cassandra.Config{Now: s.clock.Now}}}
	troupe.Main("diaries", troupe.Options{Drivers: drivers, Flags: s.defineFlags}, s.setup)
}

func (s *service) defineFlags(flags *flag.FlagSet) {
	flags.StringVar(&s.sightings, "sightings", "", "file to which the projection appends the events that it sees")
	flags.BoolVar(&s.flawed, "flawed", false, "plant the flaws")
	flags.Func("skew", "offset of the journal's clock", func(text string) error { return s.clock.Set(text, os.Stdout) })
	flags.Func("group", "group id by which the firewall knows this process", func(text string) error {
		id, err := strconv.Atoi(text)
		if err != nil {
			return err
		}
		return syscall.Setegid(id)
	})
}

func (s *service) setup(n *troupe.Node) error {
	registered := n.Register(messages...)
	others, err := troupe.Outbox[command](n, entityType, entityType)
	if err := errors.Join(registered, err); err != nil {
		return err
	}
	var entities troupe.EntityConfig[uint64, command]
	var reader troupe.ProjectionConfig
	entities.Sharding.Shards = 12
	if s.flawed {
		store := n.Backend().Store
		entities.Persistence.Journal, reader.Projection.Journal = &lyingStore{Store: store}, skippingReader{store}
	} else {
		entities.Persistence.SnapshotEvery = 50 // a snapshot of a lost event would prevent a recovery
	}
	diaries, err := troupe.EventSourced[uint64, command, entry](n, entityType, diary{others: others, flawed: s.flawed}, entities)
	if err != nil {
		return err
	}
	if _, err := troupe.Projection(n, "sightings", diaries, s.record, reader); err != nil {
		return err
	}
	return n.Serve(routes(n, diaries))
}

// record appends a batch with one write, so that the batches of two processes don't mix.
func (s *service) record(_ context.Context, events []projection.Event) error {
	var lines []byte
	for _, e := range events {
		lines = fmt.Appendln(lines, e.PersistenceID, e.Value.(entry).Number, e.Offset.Commit, e.Offset.Index)
	}
	file, err := os.OpenFile(s.sightings, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(lines)
	return errors.Join(err, file.Close())
}

// statusRefused says that a write certainly had no effect.
const statusRefused = http.StatusConflict

func routes(n *troupe.Node, diaries *troupe.Entities[command]) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /diaries/{id}", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), askTimeout)
		defer cancel()
		number, err := actor.Ask(ctx, diaries.Ref(r.PathValue("id")), write{Key: r.FormValue("key"), To: r.FormValue("to")})
		switch {
		case err == nil:
			fmt.Fprint(w, number)
		case clusterclass.Of(err) == errclass.NotDone:
			http.Error(w, err.Error(), statusRefused)
		default:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	// The answer is the number of members, if all are up and reachable.
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) {
		members := n.Cluster().Members()
		if len(n.Cluster().Unreachable()) > 0 || slices.ContainsFunc(members, func(m membership.Member) bool { return m.Status != membership.Up }) {
			http.Error(w, fmt.Sprint(members), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(w, len(members))
	})
	return mux
}
