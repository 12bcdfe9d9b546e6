package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
)

const help = "type join ROOM NAME (up to 16 letters or digits each), then go X Y (0 to 99), or fast to see every tick"

var joinLine, goLine = regexp.MustCompile(`^join (\w{1,16}) (\w{1,16})$`), regexp.MustCompile(`^go \d\d? \d\d?$`)

type (
	// SessionMessage is any message that a session accepts.
	SessionMessage interface{ actor.Protocol[SessionMessage] }
	// Frame describes a whole room, so a client may skip any frame.
	Frame struct {
		actor.MessageOf[SessionMessage]
		Tick int
		Text string
	}
	// command is a line from the player. Its reply is a line for the player.
	command struct {
		actor.MessageOf[SessionMessage]
		actor.Returns[string]
		line string
	}
	rejoin struct {
		actor.MessageOf[SessionMessage]
	}
)

// session represents one player on a gateway node. It knows no socket, so tests need none.
type session struct {
	rooms  *troupe.Entities[RoomMessage]
	write  screen
	screen actor.Ref[string]
	room   actor.Ref[RoomMessage] // zero until the player joins
	name   string
	fast   bool
}

// PreStart gives frames their own mailbox, so that a slow client loses old frames but no commands.
func (s *session) PreStart(ctx *actor.Context) (err error) {
	s.screen, err = actor.SpawnTyped(ctx, "screen", func() actor.Receiver[string] { return s.write },
		actor.Mailbox{Max: 8, Overflow: actor.DropOldest})
	return err
}

func (s *session) PostStop(ctx *actor.Context) {
	if !s.room.IsZero() {
		actor.Tell(ctx, s.room, Leave{Session: actor.Self[SessionMessage](ctx)})
	}
}

func (s *session) Receive(ctx *actor.Context, msg SessionMessage) {
	switch m := msg.(type) {
	case command:
		s.obey(ctx, m)
	case rejoin:
		s.join(ctx, actor.Responder[string]{}) // nobody waits for the answer
	case Frame:
		if s.fast || m.Tick%ticksPerSecond == 0 {
			ctx.Tell(s.screen, m.Text)
		}
	}
}

func (s *session) obey(ctx *actor.Context, m command) {
	switch join := joinLine.FindStringSubmatch(m.line); {
	case join != nil && s.room.IsZero():
		s.room, s.name = s.rooms.Ref(join[1]), join[2]
		s.join(ctx, actor.ReplyLater(ctx, m))
	case join != nil:
		actor.Reply(ctx, m, "error: you have already joined a room")
	case goLine.MatchString(m.line) && !s.room.IsZero():
		walk := Walk{Session: actor.Self[SessionMessage](ctx)}
		_, _ = fmt.Sscanf(m.line, "go %d %d", &walk.To.X, &walk.To.Y)
		ctx.TellFrom(s.room, walk, ctx.Sender()) // the room answers in the session's place
	case m.line == "fast":
		s.fast = true
		actor.Reply(ctx, m, "showing every tick")
	default:
		actor.Reply(ctx, m, "error: "+help)
	}
}

// join joins the room, and does so again whenever the instance that has answered stops. The room
// normally still knows its players, but not if it was lost together with its backup.
func (s *session) join(ctx *actor.Context, answer actor.Responder[string]) {
	actor.CallThen(ctx, s.room, Join{Name: s.name, Session: actor.Self[SessionMessage](ctx)}, func(j Joined, err error) {
		switch {
		case err == nil:
			ctx.WatchWith(j.Instance, rejoin{})
			answer.Reply("welcome, " + s.name)
		case errors.Is(err, errRefused):
			s.room = actor.Ref[RoomMessage]{}
			answer.Reply("error: " + errRefused.Error())
		default:
			ctx.After(time.Second, rejoin{})
			answer.Reply("error: the room doesn't answer; still trying to join")
		}
	})
}

// screen is the actor that writes frames. Await leaves further frames in its mailbox during a write.
type screen func(line string) error

func (write screen) Receive(ctx *actor.Context, line string) {
	actor.Await(ctx, func(context.Context) (any, error) { return nil, write(line) }, func(any, error) {})
}

// serve runs until the client disconnects or the node stops.
func serve(ctx context.Context, conn net.Conn, sys *actor.System, rooms *troupe.Entities[RoomMessage]) {
	write := func(line string) error {
		_ = conn.SetWriteDeadline(time.Now().Add(5 * time.Second))
		_, err := fmt.Fprintln(conn, line)
		if err != nil {
			_ = conn.Close() // ends the loop below, if the client has stopped reading
		}
		return err
	}
	player, err := actor.SpawnTyped(sys, "", func() actor.Receiver[SessionMessage] { return &session{rooms: rooms, write: write} })
	if err != nil {
		return // the node is stopping
	}
	// A stopping node waits for this function while rooms are reachable, so the session's Leave arrives.
	defer func() { _ = actor.GracefulStop(context.WithoutCancel(ctx), player) }()
	// After a failed read, a bufio.Scanner would return "go 1 2" of "go 1 23" as if it were a whole line.
	lines := bufio.NewReaderSize(conn, 256)
	// Waiting for each answer keeps a player's orders in sequence, and a client from flooding its room.
	for answer := help; write(answer) == nil; {
		line, err := lines.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			_ = write("error: that line is too long; goodbye")
		}
		if err != nil {
			return
		}
		answer, err = actor.Call(ctx, player, command{line: strings.TrimSpace(string(line))})
		if err != nil {
			answer = "error: the room hasn't answered in time, but may still act on that line"
		}
	}
}
