package components_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/stream"
	"github.com/troupe-go/troupe/testkit"
	"github.com/troupe-go/troupe/testkit/simtest"
	"github.com/troupe-go/troupe/testkit/troupetest"
)

type (
	// Recite adds a verse, if it has one, and asks for all verses. An endless recital repeats them.
	Recite struct {
		stream.Yields[Verse]
		Add     string
		Endless bool
	}
	Verse struct{ Text string }
	poem  struct {
		persistence.Effects[[]Verse, Verse]
	}
	// chorus answers with the address of its node.
	chorus struct{}
)

func (p poem) Decide(_ []Verse, request Recite) persistence.Effect[[]Verse, Verse] {
	if request.Add == "" {
		return p.Unhandled()
	}
	return p.Persist(Verse{request.Add}).Then(func(ctx *actor.Context, verses []Verse) { request.answer(ctx, slices.Clone(verses)...) })
}

func (poem) Evolve(verses []Verse, v Verse) []Verse { return append(slices.Clip(verses), v) }

func (chorus) Receive(ctx *actor.Context, request Recite) {
	request.answer(ctx, Verse{ctx.System().Addr()})
}

func (r Recite) answer(ctx *actor.Context, verses ...Verse) {
	stream.Reply(ctx, r, func(ctx context.Context, send func(Verse) error) error {
		for {
			if err := stream.Values(slices.Values(verses))(ctx, send); err != nil || !r.Endless {
				return err
			}
		}
	})
}

// theatre is a service whose entities, singleton and workers answer with streams.
type theatre struct {
	poems            *troupe.Entities[Recite]
	soloist, singers actor.Ref[Recite]
}

func (h *theatre) setup(n *troupe.Node) error {
	newChorus := func() actor.Receiver[Recite] { return chorus{} }
	errs := [4]error{n.Register(troupe.Named[Recite]("theatre.Recite.v1"), troupe.Named[Verse]("theatre.Verse.v1"), troupe.Named[[]Verse]("theatre.Poem.v1"))}
	h.poems, errs[1] = troupe.EventSourced(n, "poem", poem{})
	h.soloist, errs[2] = troupe.Singleton(n, "soloist", newChorus)
	h.singers, errs[3] = troupe.Workers(n, "singers", "", newChorus)
	return errors.Join(errs[:]...)
}

func recited(verses iter.Seq2[Verse, error]) (texts []string, err error) {
	for verse, err := range verses {
		if err != nil {
			return texts, err
		}
		texts = append(texts, verse.Text)
	}
	return texts, nil
}

func TestComponentsAnswerWithStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h theatre
		troupetest.Start(t, h.setup)
		for i, ref := range []actor.Ref[Recite]{h.poems.Ref("ode"), h.poems.Ref("ode"), h.soloist, h.singers} {
			texts, err := recited(stream.Ask(t.Context(), ref, Recite{Add: fmt.Sprint(i)}))
			require.NoError(t, err)
			require.Equal(t, [][]string{{"0"}, {"0", "1"}, {"test:2551"}, {"test:2551"}}[i], texts)
		}
		_, err := recited(stream.Ask(t.Context(), h.poems.Ref("ode"), Recite{}))
		require.ErrorIs(t, err, stream.ErrUnhandled)
		require.Equal(t, 503, troupe.Statuses{}.Of(stream.ErrInterrupted))
	})
}

func TestAnEntityIsNotIdleWhileItHasAnOpenStream(t *testing.T) {
	type (
		open  struct{ stream.Yields[int] }
		offer struct {
			actor.Returns[stream.Sink[int]]
		}
	)
	wait := func(ctx context.Context, _ func(int) error) error { <-ctx.Done(); return nil }
	discard := func(ctx context.Context, elements stream.Flow[int]) (err error) {
		for _, err = range elements(ctx) {
		}
		return err
	}
	synctest.Test(t, func(t *testing.T) {
		var entities *troupe.Entities[any]
		troupetest.Start(t, func(n *troupe.Node) (err error) {
			entities, err = troupe.Sharded(n, "feed", func(*troupe.Entity) actor.Receiver[any] {
				return receiverFunc(func(ctx *actor.Context) {
					switch ctx.Self().Name() {
					case "reply":
						stream.Reply(ctx, open{}, wait)
					case "emitter":
						stream.NewEmitter(ctx, open{}, stream.EmitterConfig{})
					default:
						actor.Reply(ctx, offer{}, testkit.Must(stream.NewSink(ctx, ctx.System(), discard)))
					}
				})
			}, sharding.Config[any]{PassivateAfter: time.Second})
			return err
		}, troupetest.Config{Local: []any{open{}, offer{}, stream.Sink[int]{}}})
		for _, id := range []string{"reply", "emitter", "sink"} {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			var err error
			if id == "sink" {
				err = testkit.Must(actor.Ask(ctx, entities.Ref(id), offer{})).Send(ctx, wait)
			} else {
				for _, err = range stream.Ask(ctx, entities.Ref(id), open{}) {
				}
			}
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded, id)
			time.Sleep(2 * time.Second)
			for info := range entities.Ref(id).System().Tree() {
				require.NotEqual(t, id, path.Base(info.Path), "the entity runs although its stream has ended")
			}
		}
	})
}

type receiverFunc func(*actor.Context)

func (f receiverFunc) Receive(ctx *actor.Context, _ any) { f(ctx) }

func TestTheTestKitFindsAnUnregisteredElement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var soloist actor.Ref[Recite]
		found := &errorRecorder{TB: t}
		troupetest.Start(found, func(n *troupe.Node) (err error) {
			require.NoError(t, n.Register(troupe.Named[Recite]("theatre.Recite.v1")))
			soloist, err = troupe.Singleton(n, "soloist", func() actor.Receiver[Recite] { return chorus{} })
			return err
		})
		_, err := recited(stream.Ask(t.Context(), soloist, Recite{}))
		require.NoError(t, err)
		require.Contains(t, found.text, reflect.TypeFor[Verse]().String())
	})
}

type errorRecorder struct {
	testing.TB
	text string
}

func (r *errorRecorder) Errorf(format string, args ...any) { r.text += fmt.Sprintf(format, args...) }

func TestEndlessStreamsDoNotDelayAHandOff(t *testing.T) {
	simtest.Run(t, 1, func(w *simtest.World) {
		all := map[*troupe.Node]*theatre{}
		service := troupetest.Simulate(w, func(n *troupe.Node) error { all[n] = &theatre{}; return all[n].setup(n) })
		nodes := service.Fleet(2)
		w.Until("all up", time.Minute, w.AllUp(nodes...))
		w.Run(10 * time.Second)
		reader, leaver := nodes[1], nodes[0]
		if oldest, _ := reader.Cluster().State().Oldest(""); oldest.Node.Addr == reader.Addr() {
			reader, leaver = leaver, reader
		}
		h, interrupts, reopened, done := all[service.Node(reader)], 0, 0, false
		refs := []actor.Ref[Recite]{h.soloist}
		for i := range 6 {
			refs = append(refs, h.poems.Ref(fmt.Sprint(i)))
		}
		for _, ref := range refs {
			reader.Go(func() {
				for _, err := range stream.Ask(context.Background(), ref, Recite{Add: "la", Endless: true}, stream.Window{Elements: 2}) {
					if done {
						return
					}
					if err != nil {
						require.ErrorIs(w.T(), err, stream.ErrInterrupted)
						require.ErrorIs(w.T(), err, actor.ErrStopped)
						interrupts++
						_, err = recited(stream.Ask(context.Background(), ref, Recite{Add: "la"}))
						require.NoError(w.T(), err)
						reopened++
					}
					var pause actor.Latch
					reader.Clock().AfterFunc(100*time.Millisecond, func() { pause.Open() })
					reader.Executor().Wait(&pause)
				}
			})
		}
		w.Run(5 * time.Second)
		leaver.Do(func() { leaver.System().BeginStop("a rolling update") })
		w.Until("the node has left", 10*time.Second, w.Down(leaver))
		w.Until("the streams are open again", 10*time.Second, simtest.That(func() bool { return interrupts >= 2 && reopened == interrupts }))
		done = true
	})
}
