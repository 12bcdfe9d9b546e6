package queue

// promptConn is the deprecated remote.PromptConn.
type promptConn interface{ FlushNow() }

type formerInline struct{ promptConn }

func (c formerInline) FlushInline() { c.FlushNow() }

// asInline returns c as an [InlineConn], whichever of the two forms it has, or else nil.
func asInline(c Conn) InlineConn {
	switch c := c.(type) {
	case InlineConn:
		return c
	case promptConn:
		return formerInline{c}
	}
	return nil
}
