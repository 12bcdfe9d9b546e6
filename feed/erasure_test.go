package feed_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/sharding"
)

// form is a durable state that stores only its first note. The text of a later note selects the effect.
type form struct {
	persistence.StateEffects[Notes]
}

func (f form) Decide(s Notes, n Note) persistence.Effect[Notes, Notes] {
	switch {
	case n.Text == "?":
		return f.None().Then(replyState)
	case n.Text == "delete":
		return f.Delete()
	case len(s.Texts) == 0:
		return f.Persist(Notes{[]string{n.Text}})
	case n.Text == "refused":
		return f.Refuse(errRefused)
	case n.Text == "postponed":
		return f.Refuse(feed.ErrTemporary)
	case n.Text == "unhandled":
		return f.Unhandled()
	case n.Text == "unstorable":
		return f.Persist(s).Tag(strings.Repeat("x", 1<<16))
	}
	return f.None()
}

// startForms starts forms and their feed. tell sends a note to the form "a", and waits for its passivation.
func startForms(w *world) (tell func(text string), texts func() []string) {
	w.shards.PassivateAfter = 2 * time.Second
	forms := feedInto(w, w.host(), func(e *sharding.Entity) actor.Receiver[Note] {
		return persistence.NewState[Notes, Note](form{}, persistence.Config[Notes]{ID: "form/" + e.ID(), Epoch: e.Epoch(), Journal: w.store})
	}, func(n Note) Note { return n })
	tell = func(text string) {
		forms.Ref("a").Tell(Note{text})
		time.Sleep(time.Second)
		synctest.Wait()
		w.Until("the entity is passivated", time.Minute, func() bool { return forms.Stats().Entities == 0 })
	}
	return tell, func() []string {
		s, err := actor.AskAs[Notes](w.t.Context(), forms.Ref("a"), Note{"?"})
		require.NoError(w.t, err)
		return s.Texts
	}
}

func TestARefusedRecordIsRefusedAgainAfterADeletion(t *testing.T) {
	for _, text := range []string{"refused", "unhandled", "unstorable"} {
		t.Run(text, func(t *testing.T) {
			run(t, 1, func(t *testing.T, w *world) {
				tell, texts := startForms(w)
				tell("first")
				w.append(0, "a", "ignored", text)
				w.catchUp()
				tell("?")
				tell("delete")
				w.topic.Rewind("g")
				w.append(0, "a", "new")
				w.catchUp()
				require.Equal(t, []string{"new"}, texts())
				require.Len(t, w.deadLetters(), 2, "one for each delivery of the refused record")
			})
		})
	}
}

func TestADeletionRejectsNoRecordThatHasFailedTemporarily(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		tell, texts := startForms(w)
		tell("first")
		w.append(0, "a", "postponed")
		w.Until("the record is retried", time.Minute, func() bool { return w.nodes[0].feed.Stats().Retries > 0 })
		tell("delete")
		w.catchUp()
		require.Equal(t, []string{"postponed"}, texts())
		require.Empty(t, w.deadLetters())
	})
}

func TestARefusedRecordIsDecidedAgainWithoutADeletion(t *testing.T) {
	run(t, 1, func(t *testing.T, w *world) {
		tell, texts := startForms(w)
		tell("first")
		w.append(0, "a", "refused")
		w.catchUp()
		tell("?")
		w.topic.Rewind("g")
		w.catchUp()
		require.Equal(t, []string{"first"}, texts())
		require.Len(t, w.deadLetters(), 2)
		for _, letter := range w.deadLetters() {
			require.Contains(t, letter, errRefused.Error(), "the behaviour has decided")
		}
	})
}
