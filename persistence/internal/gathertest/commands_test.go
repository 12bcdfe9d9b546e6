package gathertest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/testkit"
)

type config = persistence.Config[tally]

// Each case sends its commands at once. An answer such as "2@3" is the count 2, received after 3 ms.
func TestWaitingCommandsShareAnAppend(t *testing.T) {
	unavailable, doubt := map[int]error{1: persistence.ErrUnavailable}, map[int]error{1: persistence.ErrInDoubt}
	for name, c := range map[string]struct {
		*fixture
		commands, answers string
		appends           []int
	}{
		"a lone command doesn't wait": {&fixture{}, "add", "1@3", []int{1}},
		"without the setting, each command has its own append": {
			&fixture{config: config{CommandsPerAppend: 1}}, "add add add", "1@3 2@6 3@9", []int{1, 1, 1},
		},
		"reads and refusals wait for the commit, and each reply shows its own state": {
			&fixture{sharesState: true}, "add read refuse few two at read add", "1@3 1@3 refused@3 few1@3 3@3 4@3 4@3 5@3", []int{5},
		},
		"a read before the first write doesn't wait": {&fixture{}, "read add add", "0@0 1@3 2@3", []int{2}},
		"a durable state is stored for each command": {&fixture{durableState: true}, "add read add at", "1@3 1@3 2@3 3@3", []int{3}},
		"the setting limits the commands": {
			&fixture{config: config{CommandsPerAppend: 3}}, "add add add add add", "1@3 2@3 3@3 4@6 5@6", []int{3, 2},
		},
		"a duplicate within the append receives the first reply after the commit": {
			&fixture{config: config{RememberCommands: 9}}, "add/k add add/k add", "1@3 2@3 1@3 3@3", []int{4},
		},
		"the append verifies the owner for its reads": {&fixture{config: config{VerifyOwner: true}}, "add read read", "1@3 1@3 1@3", []int{1}},

		"a command with Then is the last":        {&fixture{}, "add then add add", "1@3 2@3 3@6 4@6", []int{2, 2}},
		"a command that stops is the last":       {&fixture{}, "add stop add", "1@3 2@3", []int{2}},
		"unstashed commands come before others":  {&fixture{}, "add stash two unstash read", "1@3 3@6 4@6 5@9 5@9", []int{1, 3, 1}},
		"a deletion has its own append":          {&fixture{}, "add add delete add", "1@3 2@3 0@6 1@9", []int{2, 1, 1}},
		"a new reminder has its own append":      {&fixture{}, "add add remind add", "1@3 2@3 3@6 4@9", []int{2, 2, 1}},
		"a reminder is confirmed after a commit": {&fixture{}, "add due add", "1@3 done@6 2@9", []int{1, 0, 1}},
		"an event that can't be stored is refused in its turn": {
			&fixture{}, "add add unstorable add", "1@3 2@3 unstorable@3 3@6", []int{2, 1},
		},
		"a command beyond the journal's limit begins the next append": {
			&fixture{eventsMax: 3}, "add add two add add", "1@3 2@3 4@6 5@6 6@9", []int{2, 3, 1},
		},
		"an append holds at most a megabyte": {&fixture{}, "large large large large", "1@3 2@3 3@6 4@6", []int{2, 2}},
		// The watchdog for slow turns is off, because its signals would end the gathering sooner.
		"slow decisions don't hold the first command back for long": {
			&fixture{system: actor.Config{SlowTurn: -1}}, "add slow slow slow add", "1@303 2@303 3@303 4@303 5@306", []int{4, 1},
		},

		"a panic in Decide spares the commands before it": {&fixture{}, "add add panic add", "1@3 2@3 3@7", []int{2, 1}},
		"so does runtime.Goexit":                          {&fixture{}, "add add exit add", "1@3 2@3 3@7", []int{2, 1}},
		"a panic in Evolve spares the commands before it": {&fixture{sharesState: true}, "add add break add", "1@3 2@3 panic@3 3@7", []int{2, 1}},
		"a panic in a reply comes after its commit":       {&fixture{}, "add badreply add", "1@3 3@7", []int{2, 1}},
		"a failed append fails all commands that wait for it": {
			&fixture{failures: unavailable, config: config{RememberCommands: 9}},
			"add/k read refuse add/k add then add/k", "failed@3 failed@3 failed@3 failed@3 failed@3 failed@3 1@7", []int{4, 2},
		},
		"a failed append also fails a postponed command": {&fixture{failures: unavailable}, "add delete add", "failed@3 failed@3 1@7", []int{1, 1}},
		"after an append in doubt, the entity recovers what was stored": {
			&fixture{failures: doubt}, "add then add", "doubt@3 doubt@3 3@7", []int{2, 1},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.run(t, func(*testing.T) {
				c.send(c.commands)
				c.expect(c.answers, c.appends...)
			})
		})
	}
}

func TestCommandsThatArriveDuringAWriteShareTheNextOne(t *testing.T) {
	f := &fixture{}
	f.run(t, func(t *testing.T) {
		f.send("add")
		passTime(2 * time.Millisecond)
		f.send("add two read add")
		f.expect("1@3 2@6 4@6 4@6 5@6", 1, 4)
		stats := persistence.StatsOf(f.sys)
		require.Equal(t, []uint64{2, 2, 5}, []uint64{stats.Writes, stats.SharedCommands, stats.Events})
		require.Equal(t, 2*commitTime, stats.Writing)
	})
}

// Package repair finds the boundaries of commands by the times of their events.
func TestTheCommandsOfAnAppendHaveDifferentTimes(t *testing.T) {
	f := &fixture{}
	f.run(t, func(t *testing.T) {
		f.send("add two add")
		f.expect("1@3 3@3 4@3", 4)
		require.True(t, f.events[0].Time.Before(f.events[1].Time))
		require.Equal(t, f.events[1].Time, f.events[2].Time)
		require.True(t, f.events[2].Time.Before(f.events[3].Time))
	})
}

func TestEachCommandIsPublishedAfterTheCommit(t *testing.T) {
	f := &fixture{config: config{Publish: true}, failures: map[int]error{2: persistence.ErrUnavailable}}
	f.run(t, func(t *testing.T) {
		subscriber := testkit.NewProbe(t, f.sys)
		actor.Subscribe[persistence.Stored[any]](f.sys, subscriber)
		actor.Subscribe[persistence.Failed](f.sys, subscriber)
		f.send("add read two then add add")
		subscriber.Expect(persistence.Stored[any]{ID: entityID, Seq: 1, Events: []any{did{What: "add"}}})
		require.Equal(t, commitTime, time.Since(f.started))
		require.Equal(t, uint64(3), testkit.ExpectAs[persistence.Stored[any]](subscriber).Seq)
		require.Equal(t, uint64(4), testkit.ExpectAs[persistence.Stored[any]](subscriber).Seq)

		failure := testkit.ExpectAs[persistence.Failed](subscriber).Err.(*persistence.Error)
		require.Equal(t, uint64(4), failure.Seq, "the error names the last stored event")
		f.settle()
		require.Equal(t, uint64(1), persistence.StatsOf(f.sys).Failures)
	})
}

func TestAnAppendSavesOneSnapshotAfterItsLastCommand(t *testing.T) {
	f := &fixture{config: config{SnapshotEvery: 2}}
	f.run(t, func(t *testing.T) {
		f.send("add add add add add")
		f.expect("1@3 2@3 3@3 4@3 5@3", 5)
		require.Equal(t, []uint64{5}, f.snapshots)
	})
}

// The entity isn't restarted, because its recovery would save the snapshot that is due.
func TestAStateThatEvolveHasDamagedIsNeverSaved(t *testing.T) {
	f := with(actor.Supervise{MaxRestarts: -1})
	f.config.SnapshotEvery = 2
	f.run(t, func(t *testing.T) {
		f.send("add add break")
		f.expect("1@3 2@3 panic@3", 2)
		require.Empty(t, f.snapshots)
	})
}

// The first snapshot is saved while the second append is in progress.
func TestASignalNeverShowsAStateThatIsNotStored(t *testing.T) {
	for name, c := range map[string]struct {
		failures map[int]error
		signals  []string
	}{
		"it waits for the commit":           {nil, []string{"5"}},
		"it is dropped if the append fails": {map[int]error{2: persistence.ErrUnavailable}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fixture{config: config{SnapshotEvery: 3, CommandsPerAppend: 3}, failures: c.failures}
			f.run(t, func(t *testing.T) {
				f.send("add add add add add")
				passTime(time.Until(f.started.Add(2*commitTime - time.Microsecond)))
				f.mu.Lock()
				snapshots, signals := f.snapshots, f.signals
				f.mu.Unlock()
				require.Equal(t, []uint64{3}, snapshots)
				require.Empty(t, signals)
				f.settle()
				require.Equal(t, c.signals, f.signals)
			})
		})
	}
}

func TestOutdatedDurableStatesAreDeleted(t *testing.T) {
	f := &fixture{durableState: true}
	f.run(t, func(t *testing.T) {
		f.send(strings.Repeat("add ", 40))
		f.settle()
		require.Equal(t, []int{40}, f.appends)
		var kept []uint64
		for e, err := range f.memory.Replay(t.Context(), entityID, 1, persistence.SeqMax) {
			require.NoError(t, err)
			kept = append(kept, e.Seq)
		}
		require.Equal(t, []uint64{40}, kept)
	})
}

func TestTheSettingHasBounds(t *testing.T) {
	for value, valid := range map[int]bool{-1: false, 0: true, 1: true, 1000: true, 1001: false} {
		err := config{ID: entityID, Journal: persistence.NewMemory(), CommandsPerAppend: value}.Validate()
		if valid {
			require.NoError(t, err)
			continue
		}
		require.ErrorIs(t, err, persistence.ErrInvalid)
		require.ErrorContains(t, err, "CommandsPerAppend")
	}
}
