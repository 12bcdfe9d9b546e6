package postgres_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/pgtest"
	"github.com/troupe-go/troupe/management/doctor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/persistence/projection"
	"github.com/troupe-go/troupe/testkit"
)

type (
	writeNote struct {
		actor.MessageOf[writeNote]
		actor.Returns[bool]
		Text []byte
	}
	note  struct{ Text []byte }
	notes struct {
		persistence.Effects[note, note]
	}
)

func (b notes) Decide(_ note, c writeNote) persistence.Effect[note, note] {
	return persistence.Reply(b.Persist(note{c.Text}), c, true)
}

func (notes) Evolve(_, event note) note { return event }

// insertNote is a statement that stores a note, in a transaction or outside one.
type insertNote func(ctx context.Context, db executor, text string) error

type executor interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

func insertAsText(ctx context.Context, db executor, text string) error {
	_, err := db.ExecContext(ctx, "INSERT INTO notes (plain) VALUES ($1)", text)
	return err
}

func insertAsJSON(ctx context.Context, db executor, text string) error {
	document, err := json.Marshal(text)
	if err == nil {
		_, err = db.ExecContext(ctx, "INSERT INTO notes (document) VALUES ($1)", string(document))
	}
	return err
}

// noteProjection starts one kind of projection, whose handler calls insert.
type noteProjection func(n *troupe.Node, of *troupe.Entities[writeNote], insert insertNote) (actor.Ref[projection.Command], error)

func projectNoteEvents(n *troupe.Node, of *troupe.Entities[writeNote], insert insertNote) (actor.Ref[projection.Command], error) {
	return troupe.SQLProjection(n, "list", of, func(ctx context.Context, tx *sql.Tx, events []projection.Event) error {
		for _, e := range events {
			if err := insert(ctx, tx, string(e.Value.(note).Text)); err != nil {
				return err
			}
		}
		return nil
	})
}

func projectNoteStates(n *troupe.Node, of *troupe.Entities[writeNote], insert insertNote) (actor.Ref[projection.Command], error) {
	return troupe.SQLStateProjection(n, "list", of, func(ctx context.Context, tx *sql.Tx, s troupe.State[note], _ projection.Event) error {
		return insert(ctx, tx, string(s.Value.Text))
	})
}

func projectNotesAtLeastOnce(n *troupe.Node, of *troupe.Entities[writeNote], insert insertNote) (actor.Ref[projection.Command], error) {
	db := troupe.Must(n.DB())
	return troupe.StateProjection(n, "list", of, func(ctx context.Context, s troupe.State[note], _ projection.Event) error {
		return insert(ctx, db, string(s.Value.Text))
	})
}

func TestAProjectionExplainsATextThatPostgreSQLRefuses(t *testing.T) {
	// The doctor shortens a long error, and shows only its first line.
	verbose := func(ctx context.Context, db executor, text string) error {
		if err := insertAsText(ctx, db, text); err != nil {
			return fmt.Errorf("%s\n: %w", strings.Repeat("store the note ", 50), err)
		}
		return nil
	}
	for name, c := range map[string]struct {
		start      noteProjection
		insert     insertNote
		text, code string
	}{
		"events in a text column":     {projectNoteEvents, insertAsText, "a\x00", "22021"},
		"events in a jsonb column":    {projectNoteEvents, insertAsJSON, "a\x00", "22P05"},
		"states in a text column":     {projectNoteStates, insertAsText, "a\x00", "22021"},
		"states in a jsonb column":    {projectNoteStates, insertAsJSON, "a\x00", "22P05"},
		"outside a transaction":       {projectNotesAtLeastOnce, insertAsText, "a\x00", "22021"},
		"invalid UTF-8":               {projectNoteEvents, insertAsText, "a\xff", "22021"},
		"a long error of the handler": {projectNoteEvents, verbose, "a\x00", "22021"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, entities, list := startNotes(t, c.start, c.insert)
			_, err := actor.Call(t.Context(), entities.Ref("bad"), writeNote{Text: []byte(c.text)})
			require.NoError(t, err)
			_, err = actor.Call(t.Context(), entities.Ref("good"), writeNote{Text: []byte("b")})
			require.NoError(t, err)

			var finding string
			testkit.Eventually(t, time.Minute, func() error {
				for _, f := range doctor.Examine(n.Cluster()) {
					finding = f.String()
					if f.Rule == "projection-stuck" && strings.Contains(finding, "note/bad") {
						return nil
					}
				}
				return fmt.Errorf("no finding about the event; the last one is %q", finding)
			})
			status, err := actor.Ask(t.Context(), list, projection.GetStatus{})
			require.NoError(t, err)
			for _, advice := range []string{"U+0000", "invalid UTF-8", "in the handler", "skip the event", "httpapi.Config.RefuseNUL"} {
				require.Contains(t, status.Trouble, advice)
				require.Contains(t, finding, advice)
			}
			require.Contains(t, status.Trouble, c.code)
			require.False(t, status.Temporary)

			stored := func() (count int) {
				require.NoError(t, troupe.Must(n.DB()).QueryRow("SELECT count(*) FROM notes").Scan(&count))
				return count
			}
			require.Zero(t, stored(), "the later event waits")
			_, err = actor.Ask(t.Context(), list, projection.Skip{At: status.Failing})
			require.NoError(t, err)
			testkit.Eventually(t, time.Minute, func() error {
				if count := stored(); count != 1 {
					return fmt.Errorf("%d rows after the skip", count)
				}
				return nil
			})
		})
	}
}

// startNotes runs a node with the entities "note", and one projection of them.
func startNotes(t *testing.T, start noteProjection, insert insertNote) (n *troupe.Node, entities *troupe.Entities[writeNote], list actor.Ref[projection.Command]) {
	args := []string{"-data", pgtest.Database(t), "-data-connections", "8", "-listen", "127.0.0.1:0", "-management", "none", "-log", "fatal"}
	var settings troupe.Settings
	settings.System.AskTimeout = time.Minute
	options := troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Settings: &settings, Args: args}
	n, err := troupe.Start(t.Context(), "test", options, func(n *troupe.Node) (err error) {
		troupe.MustSucceed(n.Register(troupe.Named[writeNote]("test.WriteNote"), troupe.Named[note]("test.Note")))
		troupe.Must(troupe.Must(n.DB()).Exec("CREATE TABLE notes (plain text, document jsonb)"))
		entities = troupe.Must(troupe.EventSourced(n, "note", notes{}))
		list, err = start(n, entities, insert)
		return err
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Stop(context.Background())) })
	return n, entities, list
}
