package transport

// Deprecated: Renamed to [Keys.SetRevocationList].
//
//go:fix inline
func (k *Keys) Revocations(file string) error { return k.SetRevocationList(file) }

// The connections of TCP also implement the deprecated interfaces of package remote. A transport
// that wraps TCP detects those interfaces by type assertion, and would otherwise mistake a TLS
// connection for an unencrypted one.

func (c *tcpConn) FlushNow()                  { c.FlushInline() }
func (c *tlsConn) Binding() []byte            { return c.ChannelBinding() }
func (c *tlsConn) Entitled(addr string) error { return c.VerifyAddr(addr) }
func (c *tlsConn) Recheck() error             { return c.Revalidate() }
