// Package recycle reuses the buffers in which large messages are encoded, compressed and collected.
// Without it, a message would be allocated several times on its way, and the garbage collector would
// take most of the processor time.
//
// [Get] and [Put] share pools among all connections of the process. An unused buffer belongs to
// nobody, and two garbage collections free it, so an idle process holds none. A [Collector] gathers a
// message that arrives in pieces.
//
// A buffer has one owner at a time, and nothing may refer to its bytes after Put. A message that is
// decoded from such a buffer therefore needs codec.Scope.WithBorrowedInput. In programs that are
// built with the race detector, Put overwrites the buffer, so that tests notice a remaining reference.
package recycle
