package tickets

import "github.com/troupe-go/troupe/persistence"

// Input is a request to a [Writer] or a [Watch], or the result of an [Operation].
type Input interface{ input() }

// Effect is an output of a [Writer] or a [Watch]: either an [Operation] to execute, or the answer
// to a request.
type Effect interface{ effect() }

// Operation is an effect that reads or writes the journal's tables. The caller executes it, and
// passes the result to the Step method that returned it.
type Operation interface {
	Effect
	operation()
}

// Key identifies a request to a [Writer], so that the answer can be routed to its caller.
type Key uint64

// Requests to a [Writer] or a [Watch].
type (
	// Request asks a Writer to store Ticket, which announces an append, and to assign its offset.
	// The answer is Grant or Refuse.
	Request struct {
		Key    Key
		Ticket Ticket
	}
	// Finish tells a Writer that the append requested under Key has completed or failed, or that
	// its caller has stopped waiting. Readers then no longer need to wait for it.
	Finish struct{ Key Key }
	// Flush asks a Writer to send a heartbeat now if that is needed to make its finished appends
	// visible to readers. The answer is Flushed, even if the heartbeat fails.
	Flush struct{ Key Key }
	// Tick drives a Writer's heartbeats. The caller must send one every BeatEvery.
	Tick struct{}
	// Leave tells a Writer that all appends have finished and no more will follow. The Writer then
	// deregisters, so that readers don't wait for it.
	Leave struct{}
	// GetHorizon asks a Watch how far readers may read. If Raise isn't 0, the Watch first raises the
	// high-water mark ([Horizon.Top]) to that time. The answer is Seen.
	GetHorizon struct{ Raise Time }
)

// Answers to requests.
type (
	// Grant answers a [Request] whose announcement is stored. The caller may now append, with At as
	// the offset of the first event.
	Grant struct {
		Key Key
		At  persistence.Offset
	}
	// Refuse answers a [Request] whose announcement has failed with Err. The caller must not
	// append.
	Refuse struct {
		Key Key
		Err error
	}
	// Flushed answers Flush.
	Flushed struct{ Key Key }
	// Seen answers a [GetHorizon] with the limit up to which readers may read, or with an error.
	Seen struct {
		Horizon Horizon
		Err     error
	}
)

// Row is one process's entry in the register, the table of active writers. Beat is the time of the
// heartbeat that wrote it; among several writes of a row, the latest Beat wins.
type Row struct {
	Log  Log
	Beat Time
	// Promise is the time up to which readers needn't wait for this writer: each of its pages up to
	// this time is either already stored or will never be used for an append.
	Promise Time
}

// Database operations that a [Writer] or a [Watch] asks its caller to execute.
type (
	// Publish writes a process's heartbeat to the table of active writers, and atomically raises
	// that table's high-water mark to Row.Promise. The result is Published.
	Publish struct{ Row Row }
	// Withdraw removes a process from the table of active writers, unless it has sent a heartbeat
	// later than Row.Beat. It also raises the table's high-water mark to Row.Promise. The result is
	// Written.
	Withdraw struct{ Row Row }
	// RaiseTop raises the high-water mark in the table of active writers to the time To. The result
	// is Written.
	RaiseTop struct{ To Time }
	// ReadTop reads the high-water mark in the table of active writers, above which a joining
	// writer must start. It fails if the journal has another owner. The result is TopRead.
	ReadTop struct{}
	// ReadRegister reads the table of active writers: all its rows and its high-water mark. The
	// result is RegisterRead.
	ReadRegister struct{}
	// WritePage stores a batch of append announcements. The result is PageWritten.
	WritePage struct{ Page Page }
	// WriteSeal records that readers have stopped waiting for the writer Row.Log, whose last known
	// heartbeat is Row.Beat. The stored time, called the seal, only ever increases. The result is
	// Written.
	WriteSeal struct{ Row Row }
	// ReadSeal checks whether readers have stopped waiting for the writer Log. It reads the time
	// that WriteSeal has stored, or 0 if there is none. The result is SealRead.
	ReadSeal struct{ Log Log }
)

// Results of the database operations.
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
func (GetHorizon) input()   {}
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
