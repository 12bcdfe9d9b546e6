package recycle

// chunkMax limits the size to which a Collector rounds up a chunk, in bytes.
const chunkMax = 64 << 10

// Collector gathers the pieces of one message. The zero value is empty.
//
// It never allocates for a length that a peer has merely announced. One growing buffer would ensure
// that too, but would be allocated and copied about five times over. A Collector instead keeps the
// pieces in recycled chunks, and joins them once.
type Collector struct {
	chunks [][]byte // all but the last are full
	length int
}

// Len returns the number of bytes that have been added.
func (c *Collector) Len() int { return c.length }

// Head returns the start of the message, which includes at least the first piece. The result is valid
// until Join is called.
func (c *Collector) Head() []byte {
	if len(c.chunks) == 0 {
		return nil
	}
	return c.chunks[0]
}

// Add appends a copy of piece.
func (c *Collector) Add(piece []byte) {
	c.length += len(piece)
	if n := len(c.chunks); n > 0 {
		last := c.chunks[n-1]
		fits := min(len(piece), cap(last)-len(last))
		c.chunks[n-1], piece = append(last, piece[:fits]...), piece[fits:]
	}
	if len(piece) > 0 {
		// Chunks grow with the message, or tiny pieces would each cost a chunk and its list entry.
		size := max(len(piece), min(c.length/4, chunkMax))
		c.chunks = append(c.chunks, append(Get(size), piece...))
	}
}

// Join returns all added bytes followed by last, and empties the collector. The caller owns the
// result, and may pass it to [Put].
func (c *Collector) Join(last []byte) []byte {
	whole := Get(c.length + len(last))
	for _, chunk := range c.chunks {
		whole = append(whole, chunk...)
		Put(chunk)
	}
	*c = Collector{}
	return append(whole, last...)
}
