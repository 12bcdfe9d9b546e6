package repair_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/testing/appends"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/repair"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// note makes an entity store Text once for each of its Copies, and send it to the entity "to" if
	// Sends is set.
	note struct {
		actor.Returns[[]string]
		Key, Text string
		Copies    int
		Sends     bool
	}
	// notes is both the state and the event.
	notes    struct{ Texts []string }
	notebook struct {
		persistence.Effects[notes, notes]
		kind string
	}
)

func (n note) CommandID() persistence.CommandID { return persistence.CommandID{Key: n.Key} }

func (notebook) Evolve(_, next notes) notes { return next }

func (b notebook) Decide(s notes, n note) persistence.Effect[notes, notes] {
	var states []notes
	for range n.Copies {
		s.Texts = append(slices.Clip(s.Texts), n.Text)
		states = append(states, s)
	}
	if b.kind == "state" && len(states) > 1 {
		states = states[len(states)-1:]
	}
	effect := b.Persist(states...)
	if n.Sends {
		effect = effect.Send(persistence.Outbox[note]{Type: b.kind}.To("to", note{Text: n.Text, Copies: 2}))
	}
	return persistence.Reply(effect, n, s.Texts)
}

// burstOfNotes has commands with and without an id, a durable message and events, and a duplicate.
var burstOfNotes = []note{
	{Key: "a", Text: "a", Copies: 1, Sends: true}, {Key: "b", Text: "b", Copies: 2}, {Text: "c", Copies: 2},
	{Key: "d", Text: "d", Copies: 2, Sends: true}, {Key: "b", Text: "b", Copies: 2}, {Key: "e", Text: "e", Sends: true},
	{Key: "f", Text: "f", Copies: 1}, {Text: "g", Copies: 1, Sends: true}, {Key: "h", Text: "h", Copies: 1, Sends: true},
}

// slowJournal gives each append a duration, so that commands wait meanwhile. During a gathering the
// virtual clock stands still, which is the hardest case for telling commands apart by their times.
type slowJournal struct {
	*persistence.Memory
	mu     sync.Mutex
	shared map[string]int // commands that were added to the append of an earlier one, by persistence id
}

func (j *slowJournal) Append(ctx context.Context, id string, epoch actor.Epoch, events []persistence.Event) error {
	time.Sleep(time.Millisecond)
	j.mu.Lock()
	j.shared[id] += max(appends.Commands(events)-1, 0)
	j.mu.Unlock()
	return j.Memory.Append(ctx, id, epoch, events)
}

// DeleteTo keeps the outdated versions of a durable state, so that each of them can be the last to remain.
func (*slowJournal) DeleteTo(context.Context, string, actor.Epoch, uint64) error { return nil }

// notebooks is a service with one type of entity, of the kind "events" or "state".
type notebooks struct {
	kind              string
	commandsPerAppend int
	journal           *slowJournal
}

func newNotebooks(kind string, commandsPerAppend int) notebooks {
	return notebooks{kind, commandsPerAppend, &slowJournal{Memory: persistence.NewMemory(), shared: map[string]int{}}}
}

// run starts a node, sends burstOfNotes to the entity "from", and stops the node. It returns the final
// states of "from" and "to".
func (b notebooks) run(t *testing.T) (states [][]string) {
	var entities *troupe.Entities[note]
	node := troupetest.Start(t, func(n *troupe.Node) (err error) {
		var cfg troupe.EntityConfig[notes, note]
		cfg.Persistence = persistence.Config[notes]{Journal: b.journal, RememberCommands: 20, CommandsPerAppend: b.commandsPerAppend}
		registered := n.Register(troupe.Named[note]("repair.Note.v1"), troupe.Named[notes]("repair.Notes.v1"), troupe.Named[[]string]("repair.Texts.v1"))
		if b.kind == "state" {
			entities, err = troupe.DurableState[notes, note](n, b.kind, notebook{kind: b.kind}, cfg)
		} else {
			entities, err = troupe.EventSourced[notes, note, notes](n, b.kind, notebook{kind: b.kind}, cfg)
		}
		_, errOutbox := troupe.Outbox[note](n, b.kind, b.kind)
		return errors.Join(registered, err, errOutbox)
	})
	time.Sleep(time.Second)
	for _, n := range burstOfNotes {
		entities.Ref("from").Tell(n)
	}
	time.Sleep(10 * time.Second) // virtual time, in which the courier delivers all messages
	for _, id := range []string{"from", "to"} {
		texts, err := actor.Ask(t.Context(), entities.Ref(id), note{})
		require.NoError(t, err)
		states = append(states, texts)
	}
	require.Empty(t, problems(t, b.journal, repair.Types{Scope: node.System().Scope()}))
	require.NoError(t, node.System().Stop(context.Background()))
	return states
}

// cuts returns, for each sequence number of id, how many events remain if the id is truncated after it.
// If damaged is set, the following event can't be read.
func (b notebooks) cuts(t *testing.T, id string, damaged bool) (kept []uint64) {
	highest, err := b.journal.HighestSeq(t.Context(), id)
	require.NoError(t, err)
	for after := range highest {
		store := withDamage{Memory: b.journal.Memory}
		if damaged {
			store.seq = after + 1
		}
		lost, err := repair.Truncate(t.Context(), store, id, after, false)
		require.NoError(t, err)
		kept = append(kept, highest-lost)
	}
	return kept
}

func TestASharedAppendIsTruncatedLikeSeparateAppends(t *testing.T) {
	for _, kind := range []string{"events", "state"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				separate, shared := newNotebooks(kind, 0), newNotebooks(kind, 256)
				require.Equal(t, separate.run(t), shared.run(t))
				for _, id := range []string{kind + "/from", kind + "/to"} {
					for _, damaged := range []bool{false, true} {
						require.Equal(t, separate.cuts(t, id, damaged), shared.cuts(t, id, damaged), "%s; damaged: %v", id, damaged)
					}
					require.Zero(t, separate.journal.shared[id])
					require.GreaterOrEqual(t, shared.journal.shared[id], 3, id)
				}

				// The sender loses the command d and all later ones. When the burst is repeated, it must
				// recognise a and b, and execute the others again.
				for _, b := range []notebooks{separate, shared} {
					_, err := repair.Truncate(t.Context(), b.journal, kind+"/from", b.seqOfMessage(t, 2), true)
					require.NoError(t, err)
					states := b.run(t)
					require.Equal(t, "[a b b c c c c d d f g h]", fmt.Sprint(states[0]), "CommandsPerAppend %d", b.commandsPerAppend)
					require.Equal(t, "[a a d d e e g g h h d d e e g g h h]", fmt.Sprint(states[1]), "CommandsPerAppend %d", b.commandsPerAppend)
				}
			})
		})
	}
}

// seqOfMessage returns the sequence number of the n-th durable message that the entity "from" has stored.
func (b notebooks) seqOfMessage(t *testing.T, n int) uint64 {
	var seqs []uint64
	for e, err := range b.journal.Replay(t.Context(), b.kind+"/from", 1, persistence.SeqMax) {
		require.NoError(t, err)
		if slices.Contains(e.Tags, outbox.Tag) {
			seqs = append(seqs, e.Seq)
		}
	}
	return seqs[n-1]
}
