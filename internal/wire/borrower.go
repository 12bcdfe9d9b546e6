package wire

// Borrower is implemented by those of Troupe's own messages that often carry a large payload. It
// promises that the type's DecodeWire keeps no reference to its input, and decodes nested values with
// the codec.Scope that it has received. The codec then needn't give it a copy of a recycled buffer.
type Borrower interface {
	// BorrowsInput is never called. Applications can't name the type of its parameter, so their
	// messages can't implement Borrower by accident.
	BorrowsInput(Borrower)
}
