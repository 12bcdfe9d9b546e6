package queue

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type formerConn struct{ flushed, now int }

func (c *formerConn) Flush()    { c.flushed++ }
func (c *formerConn) FlushNow() { c.now++ }

func TestAConnectionWithFlushNowWritesInline(t *testing.T) {
	var s Stream
	var c formerConn
	s.Use(&c)
	s.writeNow()
	require.Equal(t, formerConn{now: 1}, c)
}
