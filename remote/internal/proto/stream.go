package proto

import "strconv"

// Stream identifies the kind of traffic that a connection carries. It is sent in the hello frame,
// so its values must not change.
type Stream uint8

// The kinds of traffic that a connection can carry.
const (
	StreamControl  Stream = 0 // system messages, heartbeats and control messages
	StreamOrdinary Stream = 1 // user messages that fit into one frame
	StreamProbe    Stream = 2 // only a handshake, to learn which incarnation is at an address
	StreamLarge    Stream = 3 // large user messages, which are sent in parts
	streamCount           = 4
)

// OrdinaryMax is the maximum number of connections for ordinary messages from one node to another.
const OrdinaryMax = 16

// LaneID identifies one of the lanes to a peer. A lane is a channel for one kind of traffic, with
// its own connection. IDs below LaneFixed equal the lane's [Stream] value, and the higher IDs are
// additional lanes for ordinary messages.
type LaneID uint8

// The lanes that every association has. LaneFixed is their number, and LaneMax is the maximum
// number including additional ordinary lanes.
const (
	LaneControl  LaneID = 0
	LaneOrdinary LaneID = 1 // the first lane for ordinary messages
	LaneProbe    LaneID = 2
	LaneLarge    LaneID = 3
	LaneFixed           = 4
	LaneMax             = LaneFixed + OrdinaryMax - 1
)

// OrdinaryLane returns the ID of the i'th lane for ordinary messages, counted from 0.
func OrdinaryLane(i int) LaneID {
	if i == 0 {
		return LaneOrdinary
	}
	return LaneID(LaneFixed + i - 1)
}

// LaneOf returns the ID of the lane with the given index among the lanes of kind s. It returns
// false if there can be no such lane.
func LaneOf(s Stream, index uint64) (LaneID, bool) {
	switch {
	case s >= streamCount || index >= OrdinaryMax || s != StreamOrdinary && index > 0:
		return 0, false
	case s == StreamOrdinary:
		return OrdinaryLane(int(index)), true
	}
	return LaneID(s), true
}

// Stream returns the kind of traffic that the lane carries.
func (k LaneID) Stream() Stream {
	if k >= LaneFixed {
		return StreamOrdinary
	}
	return Stream(k)
}

// Index returns the position of k among the lanes for ordinary messages, or 0 for any other lane.
func (k LaneID) Index() int {
	if k >= LaneFixed {
		return int(k) - LaneFixed + 1
	}
	return 0
}

// CarriesMessages reports whether the lane carries user messages, either ordinary or large. During
// a shutdown, these lanes are drained before the control lane.
func (k LaneID) CarriesMessages() bool { return k.Stream() == StreamOrdinary || k == LaneLarge }

// String returns the lane's name, for logs.
func (k LaneID) String() string {
	if k >= LaneFixed {
		return "ordinary " + strconv.Itoa(k.Index())
	}
	return [...]string{"control", "ordinary", "probe", "large"}[k]
}
