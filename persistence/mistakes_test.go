package persistence_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
)

// These commands have a CommandID. Some use it correctly, and some don't.
type (
	withoutID   struct{ actor.Returns[int] }
	idOfPointer struct{ withoutID }
	idAsText    struct{ withoutID }
	idMisspelt  struct{ withoutID }
	idEmbedded  struct {
		withoutID
		persistence.CommandID
	}
	withID struct {
		withoutID
		id persistence.CommandID
	}
	confirmedWithID struct{ withID }
)

func (*idOfPointer) CommandID() persistence.CommandID { return persistence.CommandID{Key: "a"} }
func (idAsText) CommandID() string                    { return "a" }
func (idMisspelt) CommandId() persistence.CommandID   { return persistence.CommandID{Key: "a"} }
func (c withID) CommandID() persistence.CommandID     { return c.id }
func (confirmedWithID) Confirm()                      {}

// storing answers each command with the event that it was given.
type storing[C actor.Request[int]] struct {
	persistence.Effects[int, any]
	event any
}

func (b storing[C]) Decide(_ int, c C) persistence.Effect[int, any] {
	return persistence.Reply(b.Persist(b.event), actor.Request[int](c), 1)
}

func (storing[C]) Evolve(n int, _ any) int { return n + 1 }

type storable struct{}

// warningsAbout sends a command three times to each of two entities, and returns the warnings that contain a text.
func warningsAbout[C actor.Request[int]](t *testing.T, text string, cfg persistence.Config[int], event any, command C) (found []string) {
	sys := system(t)
	require.NoError(t, codec.Register[storable](sys.Registry(), "storable"))
	var mu sync.Mutex
	stop := sys.FollowLog(zerolog.WarnLevel, func(l actor.LogLine) {
		mu.Lock()
		defer mu.Unlock()
		if line := fmt.Sprintf("%s", l); strings.Contains(line, text) {
			found = append(found, line)
		}
	})
	defer stop()
	for _, id := range []string{"storing/ada", "storing/bob"} {
		cfg.ID, cfg.Journal = id, persistence.NewMemory()
		ref, err := actor.SpawnTyped(sys, "", func() actor.Receiver[C] { return persistence.New(storing[C]{event: event}, cfg) })
		require.NoError(t, err)
		for range 3 {
			_, err := actor.AskAs[int](t.Context(), ref.PID(), command)
			require.Equal(t, event == storable{}, err == nil, "%v", err)
		}
	}
	return found
}

func TestACommandIDWithoutEffectIsNamedOnce(t *testing.T) {
	keyed := withID{id: persistence.CommandID{Key: "a"}}
	var unset, declared, skips persistence.Config[int]
	declared.RememberCommands, skips.SkipRecovery = 10, true
	for title, c := range map[string]struct {
		command actor.Request[int]
		cfg     persistence.Config[int]
		want    string
	}{
		"SkipRecovery":      {keyed, skips, "has SkipRecovery"},
		"another signature": {idAsText{}, declared, "doesn't implement persistence.Identified"},
		"another spelling":  {idMisspelt{}, declared, "doesn't implement persistence.Identified"},
		"a field":           {idEmbedded{}, declared, "doesn't implement persistence.Identified"},

		"right: a key":                          {keyed, declared, ""},
		"right: the zero id":                    {withID{}, declared, ""},
		"right: a pointer":                      {&idOfPointer{}, declared, ""},
		"right: a pointer receiver":             {idOfPointer{}, declared, ""},
		"right: no setting":                     {keyed, unset, ""},
		"right: no id":                          {withoutID{}, declared, ""},
		"right: a delivery":                     {confirmedWithID{keyed}, skips, ""},
		"right: a method for the program's use": {idAsText{}, unset, ""},
	} {
		t.Run(title, func(t *testing.T) {
			found := warningsAbout(t, "command-id", c.cfg, storable{}, c.command)
			if c.want == "" {
				require.Empty(t, found)
				return
			}
			require.Len(t, found, 1)
			require.Contains(t, found[0], c.want)
			require.Contains(t, found[0], fmt.Sprintf("CommandID of %T", c.command))
		})
	}
	t.Run("a concrete type of commands", func(t *testing.T) {
		require.Len(t, warningsAbout(t, "has SkipRecovery", skips, storable{}, keyed), 1)
		require.Empty(t, warningsAbout(t, "command-id", declared, storable{}, keyed))
	})
}

func TestAFaultOfTheProgramIsLoggedAlthoughTheSenderGetsTheError(t *testing.T) {
	require.Len(t, warningsAbout[actor.Request[int]](t, "withoutID is not registered", persistence.Config[int]{}, withoutID{}, withoutID{}), 1)
}

func TestFieldsThatAnEntityFillsInDoNotMakeARequestLookStale(t *testing.T) {
	type timed struct {
		withoutID
		persistence.Timed
	}
	require.Empty(t, warningsAbout(t, "isn't the message being handled", persistence.Config[int]{}, storable{}, timed{}))
}
