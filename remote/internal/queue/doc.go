// Package queue holds the messages that wait to be sent to another node, and decides when to write
// them.
//
// Each connection to a node has a queue: a [Lane] for control and ordinary messages, or a [Large]
// for messages that travel in parts. Queues outlive connections: what the transport hasn't taken
// when a connection ends goes out on the next one.
//
// # Guarantees
//
//   - Frames leave in the order in which they were put.
//   - Messages to one receiver arrive in order, even if some travel in a [Lane] and some in a [Large].
//   - A queue holds the number of bytes it was made for, plus the shares of [Ask] and [Urgent]. It holds up to four
//     times as much while a connection breaks whose frames named actors by index, because they are written again by name.
//   - A frame that doesn't fit the node at the other end of a new connection is handed back, and
//     never ends that connection.
//   - Every message put is taken by the transport, or handed back by Drop, End, Open or Close; an
//     [Account] says how many of those taken have been read.
//
// # When to write
//
// [Flow] decides when to write, for all ordinary connections to a node. A write costs as much as handling ten
// messages, so messages are written together where that delays no one:
//
//	what is put                               who writes, and when
//	a control message                         its sender, at once
//	the answer to a message that came alone   its sender, at once
//	while messages of that node are read      the reader, at its next pause, unless 8 KiB wait
//	anything else, if nothing waits yet       the goroutine of the connection, which is woken
//	anything else                             the goroutine already woken: it takes all that waits
//
// If messages go both ways, a reader pauses after each piece of data, and within it after every 32 messages.
// Then the actors that it has woken run, and their messages go out together, so both nodes work at the same time.
// Figures and alternatives are in docs/decisions, under "who writes".
package queue

// Reading order: queue, lane, backlog, receipt, large, flow, account, header.
