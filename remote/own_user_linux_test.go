package remote

import (
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// giveAway makes another user the owner of the socket c.
func giveAway(t *testing.T, c net.Conn) {
	raw, err := c.(syscall.Conn).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) { err = syscall.Fchown(int(fd), os.Geteuid()+1, -1) }))
	if err != nil {
		t.Skip("only root can give a socket to another user:", err)
	}
}

func TestWhoAnswersADialerOfAnotherUser(t *testing.T) {
	for title, c := range map[string]struct {
		cfg  Config
		want proto.Kind
	}{
		"the defaults":               {Config{}, proto.KindRefusal},
		"a name for loopback":        {Config{Advertise: "localhost:2551"}, proto.KindRefusal},
		"a secret":                   {Config{Secrets: []Secret{testSecret(t, canary)}}, proto.KindChallenge},
		"a lesser class for unknown": {Config{Access: Access{Default: Client}}, proto.KindWelcome},
		"the address of a proxy":     {Config{Advertise: "proxy.invalid:2551"}, proto.KindWelcome},
	} {
		t.Run(title, func(t *testing.T) {
			c.cfg.Cluster = "test-cluster"
			r := guarded(t, c.cfg)
			conn, err := net.Dial("tcp", r.Bound())
			require.NoError(t, err)
			w := newWireEnd(t, conn)
			giveAway(t, conn)
			w.write(proto.AppendHello(nil, guest(r)))
			body := w.readKind(c.want)
			if c.want == proto.KindRefusal {
				no, err := proto.ReadRefusal(body)
				require.NoError(t, err)
				require.Contains(t, no.Text, "belongs to another user")
				require.Zero(t, no.UID)
				require.Zero(t, r.Stats().Peers)
			}
		})
	}
}

func TestADialerBelievesNothingFromAnotherUser(t *testing.T) {
	for title, answer := range map[string]func(*wireEnd, proto.Hello){
		"a welcome": func(w *wireEnd, h proto.Hello) { w.welcome(h, nil) },
		"the verdict that it is dead": func(w *wireEnd, _ proto.Hello) {
			w.write(proto.AppendRefusal([]byte(proto.Magic), proto.Refusal{Code: proto.RefusedGone, UID: 5}))
		},
	} {
		t.Run(title, func(t *testing.T) {
			r := guarded(t, Config{})
			failures := make(chan NotConnected, 1)
			pid, err := r.sys.Spawn("failures", func() actor.Actor {
				return actor.Func(func(ctx *actor.Context) {
					if m, ok := ctx.Message().(NotConnected); ok && len(failures) == 0 {
						failures <- m
					}
				})
			})
			require.NoError(t, err)
			actor.Subscribe[NotConnected](r.sys, pid)
			w, hello := dialedBy(t, r)
			giveAway(t, w.c)
			answer(w, hello)
			require.Nil(t, w.read(), "it closes the connection and says nothing")
			failure := <-failures
			require.Equal(t, CauseSecret, failure.Cause)
			require.Contains(t, failure.Text, "belongs to another user")
			require.Zero(t, r.PeerUID(hello.To))
		})
	}
}
