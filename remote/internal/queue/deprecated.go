package queue

// promptConn is the deprecated remote.PromptConn.
type promptConn interface{ FlushNow() }

type formerInline struct{ promptConn }

func (c formerInline) FlushInline() { c.FlushNow() }

// asInline returns c as an [InlineConn], adapting the deprecated FlushNow method if necessary. It
// returns nil if c has neither method.
func asInline(c Conn) InlineConn {
	switch c := c.(type) {
	case InlineConn:
		return c
	case promptConn:
		return formerInline{c}
	}
	return nil
}
