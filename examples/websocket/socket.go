package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/pubsub"
)

// Frame is a JSON message on the WebSocket, in either direction.
type Frame struct {
	Type string `json:"type"`           // "message" or "typing"
	Seq  uint64 `json:"seq,omitempty"`  // the message's sequence number; set by the server
	User string `json:"user,omitempty"` // set by the server
	Key  string `json:"key,omitempty"`  // chosen by the client, and unique for each of its messages
	Text string `json:"text,omitempty"`
}

// Typing is published while a user types. It isn't stored.
type Typing struct{ User string }

// statusStartOver tells a client to discard its messages, and to connect with after=0.
const statusStartOver websocket.StatusCode = 4000

var (
	validName   = regexp.MustCompile(`^[\w-]{1,40}$`)
	errBadFrame = errors.New(`send the type "typing", or "message" with a key of 1 to 40 letters or digits`)
)

// server accepts the WebSockets of all rooms.
type server struct {
	node   *troupe.Node
	rooms  *troupe.Entities[Say]
	reader troupe.Reader[int, Said]
}

// session is one client's connection to a room.
type session struct {
	server
	conn       *websocket.Conn
	room, user string
}

// ServeHTTP runs a session. So that the example is easy to try, it believes the parameter user. A
// real service must authenticate the caller here, and check that the caller may enter the room.
func (s server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	room, user := r.PathValue("id"), r.FormValue("user")
	after, err := strconv.ParseUint(cmp.Or(r.FormValue("after"), "0"), 10, 64)
	if err != nil || !validName.MatchString(room) || !validName.MatchString(user) {
		http.Error(w, "the room and the user need 1 to 40 letters or digits, and after must be a number", http.StatusBadRequest)
		return
	}
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has responded
	}
	session{s, conn, room, user}.run(r.Context(), after)
}

// run serves the client until one of the three loops fails, and then tells the client why.
func (s session) run(ctx context.Context, after uint64) {
	ctx, stop := context.WithCancelCause(ctx)
	var loops sync.WaitGroup
	loops.Go(func() { stop(s.sendMessages(ctx, after)) })
	loops.Go(func() { stop(s.sendTyping(ctx)) })
	loops.Go(func() { stop(s.receive(ctx)) })
	<-ctx.Done()
	cause := context.Cause(ctx)
	s.node.Log().Debug("a WebSocket closes", "room", s.room, "cause", cause)
	_ = s.conn.Close(closeStatus(cause)) // this also ends the read in receive
	loops.Wait()
}

func closeStatus(cause error) (websocket.StatusCode, string) {
	switch {
	case errors.Is(cause, persistence.ErrOffsetAhead):
		return statusStartOver, "start over"
	case errors.Is(cause, errBadFrame):
		return websocket.StatusPolicyViolation, cause.Error()
	}
	return websocket.StatusServiceRestart, "resume"
}

// sendMessages sends the room's stored messages that follow the number after, and then new ones.
func (s session) sendMessages(ctx context.Context, after uint64) error {
	for e, err := range s.reader.Events(ctx, s.room, after) {
		if err == nil {
			err = s.send(Frame{Type: "message", Seq: e.Seq, User: e.Value.User, Key: e.Value.Key, Text: e.Value.Text})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// send gives a client ten seconds to accept a frame. It doesn't use the session's context, because
// cancelling a write drops the connection without a close frame.
func (s session) send(f Frame) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return wsjson.Write(ctx, s.conn, f)
}

// typists returns the room's topic. A topic is only a name, so each room can have its own.
func (s session) typists() pubsub.Topic[Typing] { return pubsub.Topic[Typing]("typing/" + s.room) }

// sendTyping tells the client when another user of the room types.
func (s session) sendTyping(ctx context.Context) error {
	stream, err := s.typists().Stream(ctx, s.node.System(), pubsub.StreamConfig{})
	if err != nil {
		return err
	}
	for typing, err := range stream.All() {
		if err == nil && typing.User != s.user {
			err = s.send(Frame{Type: "typing", User: typing.User})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// receive handles the client's frames, one at a time, so that its messages stay in order.
func (s session) receive(ctx context.Context) error {
	for {
		var f Frame
		err := wsjson.Read(context.WithoutCancel(ctx), s.conn, &f)
		switch {
		case err != nil:
		case f.Type == "typing":
			err = s.typists().Publish(s.node.System(), Typing{s.user})
		case f.Type == "message" && validName.MatchString(f.Key):
			_, err = actor.Call(ctx, s.rooms.Ref(s.room), Say{User: s.user, Key: f.Key, Text: f.Text})
		default:
			err = errBadFrame
		}
		// ErrRepeated means that an earlier attempt has stored the message.
		if err != nil && !errors.Is(err, persistence.ErrRepeated) {
			return err
		}
	}
}
