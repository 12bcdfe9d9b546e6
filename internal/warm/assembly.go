package warm

import (
	"math"

	"github.com/troupe-go/troupe/internal/base/recycle"
)

// Assembly is the receiving side of a [Delivery]. It passes each state on as soon as it is complete,
// and so keeps at most one incomplete state, of at most [SizeMax] bytes. The zero value is ready for
// use. It isn't safe for concurrent use.
type Assembly struct {
	parcel   ParcelID
	parts    uint64 // number of parts that have been accepted
	expected uint64 // number of the parcel's states that aren't complete yet
	partial  Piece  // the state that the next part continues, if its Rest isn't 0
}

// Add accepts p if it is the next part of its parcel, and calls complete for each state that it
// completes. It ignores a part that is repeated or follows a gap, and may recycle the data of any other; the result tells the sender where
// to continue. A new parcel replaces the current one, whose sender has then given up.
func (a *Assembly) Add(p Part, complete func(id string, state []byte)) Ack {
	if p.Parcel != a.parcel {
		if p.Parcel.Node == a.parcel.Node && p.Parcel.Number < a.parcel.Number {
			return Ack{Refused: true}
		}
		if len(p.Pieces) == 0 {
			return Ack{}
		}
		*a = Assembly{parcel: p.Parcel, expected: p.States}
	}
	if p.Index != a.parts || len(p.Pieces) == 0 {
		return Ack{Parts: a.parts}
	}
	for _, piece := range p.Pieces {
		if !a.extend(piece) {
			a.partial, a.parts = Piece{}, math.MaxUint64 // no later part can continue this parcel
			return Ack{Refused: true}
		}
		if a.partial.Rest == 0 {
			complete(a.partial.ID, a.partial.Data)
			a.partial = Piece{}
			a.expected--
		}
	}
	a.parts++
	return Ack{Parts: a.parts}
}

// extend adds a piece to the incomplete state, or begins the next state with it. It returns false if
// the piece contradicts the earlier ones, or the state would be too large.
func (a *Assembly) extend(piece Piece) bool {
	size := uint64(len(piece.Data)) + piece.Rest
	switch {
	case a.expected == 0 || piece.Rest > SizeMax || size > SizeMax:
		return false
	case a.partial.Rest == 0 && piece.Rest == 0:
		a.partial = piece
		return true
	case a.partial.Rest == 0:
		a.partial = Piece{ID: piece.ID, Data: make([]byte, 0, size)}
	case piece.ID != a.partial.ID || size != a.partial.Rest:
		return false
	}
	a.partial.Data, a.partial.Rest = append(a.partial.Data, piece.Data...), piece.Rest
	if piece.isPooled {
		recycle.Put(piece.Data)
	}
	return true
}

// Parcel returns the latest parcel of which a part has arrived, or zero.
func (a *Assembly) Parcel() ParcelID { return a.parcel }

// Close frees the incomplete state, and returns how many states of the parcel are missing.
func (a *Assembly) Close() (missing int) {
	missing = int(min(a.expected, math.MaxInt32))
	*a = Assembly{}
	return missing
}
