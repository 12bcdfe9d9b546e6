package cassandra

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAConnectionEndsWhenItsServerStaysSilentAfterARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		conn, buffer := watchConn(t.Context(), client, minSilence), []byte{1}
		go func() {
			_, _ = io.CopyN(server, server, 1) // answers the first request only
			_, _ = io.Copy(io.Discard, server)
		}()
		ask := func() error {
			_, err := conn.Write(buffer)
			require.NoError(t, err)
			_, err = conn.Read(buffer)
			return err
		}
		require.NoError(t, ask())
		time.Sleep(time.Hour)
		began := time.Now()
		require.ErrorIs(t, ask(), io.ErrClosedPipe)
		require.Equal(t, minSilence, time.Since(began))
	})
}
