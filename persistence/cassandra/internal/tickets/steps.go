package tickets

import "github.com/troupe-go/troupe/persistence"

// Input is a request to a [Writer] or a [Watch], or the result of an [Operation].
type Input interface{ input() }

// Effect is an [Operation], or an answer to a request.
type Effect interface{ effect() }

// Operation is an effect that reads or writes the journal's tables. Its result is the next input of the value that has returned it.
type Operation interface {
	Effect
	operation()
}

// Key identifies a caller of a [Writer].
type Key uint64

// Requests.
type (
	// Request asks a Writer for a ticket. The answer is Grant or Refuse.
	Request struct {
		Key    Key
		Ticket Ticket
	}
	// Finish tells a Writer that the caller has ended its append, or has stopped waiting.
	Finish struct{ Key Key }
	// Flush asks a Writer to publish a promise that covers the finished appends. The answer is Flushed, even after a failure.
	Flush struct{ Key Key }
	// Tick goes to a Writer every BeatEvery.
	Tick struct{}
	// Leave tells a Writer that all callers have finished, and that no further caller follows.
	Leave struct{}
	// Look asks a Watch for the horizon, after it has raised the register's top to Raise unless that is 0. The answer is Seen.
	Look struct{ Raise Time }
)

// Answers.
type (
	// Grant permits an append, whose first event gets the offset At.
	Grant struct {
		Key Key
		At  persistence.Offset
	}
	// Refuse denies a ticket.
	Refuse struct {
		Key Key
		Err error
	}
	// Flushed answers Flush.
	Flushed struct{ Key Key }
	// Seen answers Look.
	Seen struct {
		Horizon Horizon
		Err     error
	}
)

// Row is a log's row in the register. Of several writes to a row, the write with the latest beat wins.
type Row struct {
	Log  Log
	Beat Time
	// Promise says that all pages of the log up to this time are stored, or are never used.
	Promise Time
}

// Operations.
type (
	// Publish writes a row and raises the register's top to the row's promise, atomically. The result is Published.
	Publish struct{ Row Row }
	// Withdraw removes a row unless the row has a later beat, and raises the top as Publish does. The result is Written.
	Withdraw struct{ Row Row }
	// RaiseTop raises the register's top. The result is Written.
	RaiseTop struct{ To Time }
	// ReadTop reads the register's top, and fails if the journal has another owner. The result is TopRead.
	ReadTop struct{}
	// ReadRegister reads the top and all rows. The result is RegisterRead.
	ReadRegister struct{}
	// WritePage stores a page. The result is PageWritten.
	WritePage struct{ Page Page }
	// WriteSeal raises the seal of a row's log to the row's beat. The result is Written.
	WriteSeal struct{ Row Row }
	// ReadSeal reads the seal of a log, which is 0 at first. The result is SealRead.
	ReadSeal struct{ Log Log }
)

// Results.
type (
	// Published is the result of Publish.
	Published struct {
		Row Row
		Err error
	}
	// Written is the result of Withdraw, RaiseTop and WriteSeal.
	Written struct{ Err error }
	// TopRead is the result of ReadTop.
	TopRead struct {
		Top Time
		Err error
	}
	// RegisterRead is the result of ReadRegister.
	RegisterRead struct {
		Top  Time
		Rows []Row
		Err  error
	}
	// PageWritten is the result of WritePage.
	PageWritten struct{ Err error }
	// SealRead is the result of ReadSeal.
	SealRead struct {
		Seal Time
		Err  error
	}
)

func (Request) input()      {}
func (Finish) input()       {}
func (Flush) input()        {}
func (Tick) input()         {}
func (Leave) input()        {}
func (Look) input()         {}
func (Published) input()    {}
func (Written) input()      {}
func (TopRead) input()      {}
func (RegisterRead) input() {}
func (PageWritten) input()  {}
func (SealRead) input()     {}

func (Grant) effect()        {}
func (Refuse) effect()       {}
func (Flushed) effect()      {}
func (Seen) effect()         {}
func (Publish) effect()      {}
func (Withdraw) effect()     {}
func (RaiseTop) effect()     {}
func (ReadTop) effect()      {}
func (ReadRegister) effect() {}
func (WritePage) effect()    {}
func (WriteSeal) effect()    {}
func (ReadSeal) effect()     {}

func (Publish) operation()      {}
func (Withdraw) operation()     {}
func (RaiseTop) operation()     {}
func (ReadTop) operation()      {}
func (ReadRegister) operation() {}
func (WritePage) operation()    {}
func (WriteSeal) operation()    {}
func (ReadSeal) operation()     {}
