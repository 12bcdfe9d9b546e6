package gateway_test

import (
	"bytes"
	"encoding/hex"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/testkit/memnet"
)

func TestHellosOfEarlierAndLaterReleasesAreWelcome(t *testing.T) {
	first, err := hex.DecodeString("010180a8d6b9070000000000") // the fixed fields of protocol 1
	require.NoError(t, err)
	later := hello
	later.Text, later.Body = "v1.9.0", []byte("a new field")
	inBubble(t, gateway.Config{}, func(*actor.Context) {}, func(t *testing.T, net *memnet.Network, _ *gateway.Gateway) {
		for _, frame := range [][]byte{first, later.Append(nil)} {
			s := dial(net, "home:1")
			s.conn.Send(frame)
			require.Equal(t, core.Welcome, s.next().Kind)
			s.conn.Close(io.EOF)
		}
	})
}

func TestGatewayNamesBothVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		net, logger := memnet.New(), zerolog.New(zerolog.SyncWriter(&log)).Level(zerolog.WarnLevel)
		sys, err := actor.NewSystem("inside", actor.Config{Logger: &logger})
		require.NoError(t, err)
		_, err = gateway.Start(sys, gateway.Config{Listen: "gate:1", Transport: net.Node("gate:1")})
		require.NoError(t, err)
		const remedy = ", and the gateway speaks protocol 1: upgrade Troupe on the gateway's node"
		for _, c := range []struct {
			hello []byte
			want  string
		}{
			{core.Frame{Kind: core.Hello, Number: 2, Text: "v2.0.0"}.Append(nil), "the client speaks protocol 2 (Troupe v2.0.0)" + remedy},
			{[]byte{byte(core.Hello), 3, 0xff}, "the client speaks protocol 3" + remedy}, // another layout
		} {
			s := dial(net, "home:1")
			s.conn.Send(c.hello)
			no := s.next()
			require.Equal(t, core.Refused, no.Kind)
			require.EqualValues(t, core.Version, no.Number)
			require.Equal(t, c.want, no.Text)
			require.Error(t, <-s.closed)
		}
		require.NoError(t, sys.Stop(t.Context()))
		require.Contains(t, log.String(), "client refused: the client speaks protocol 2 (Troupe v2.0.0)"+remedy)
		require.Equal(t, 1, strings.Count(log.String(), "client refused"))
	})
}
