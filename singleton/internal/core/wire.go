package core

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/wire"
)

// Messages between the managers of a singleton. Each names the incarnation that sent it.
type (
	// HandOverToMe asks an older host to confirm, with [HandOverDone], that it will never run the
	// instance again.
	HandOverToMe struct{ From membership.Node }
	// HandOverDone promises that the sender will never run the instance again. UpTo is
	// the largest up-number that the sender has seen.
	HandOverDone struct {
		From membership.Node
		UpTo uint64
	}
	// Where asks whether the instance runs on the receiving node.
	Where struct{ From membership.Node }
	// Here announces that the instance runs on the sending node.
	Here struct {
		From  membership.Node
		Epoch actor.Epoch
	}
	// Pause asks a proxy to send nothing more to the instance.
	Pause struct {
		From  membership.Node
		Epoch actor.Epoch
	}
	// Paused acknowledges [Pause]. It arrives after all user messages that the proxy sent earlier.
	Paused struct {
		From  membership.Node
		Epoch actor.Epoch
	}
)

// Messages with which a host gives up the instance without leaving the cluster; see [Rank].
type (
	// Unfit reports that the sender should run the instance but can't, and asks whether the
	// receiver could.
	Unfit struct{ From membership.Node }
	// Fitness answers [Unfit]: Fit reports whether the sender could run the instance. If Survey is
	// set, the message is instead a request for the receiver's load.
	Fitness struct {
		From membership.Node
		Fit  bool
		// Survey asks the receiver to report its load in an [Offer].
		Survey bool
	}
	// Yielded announces that the sender has moved back to Rank in the order of succession, and
	// promises that it will never run the instance with a lower rank.
	Yielded struct {
		From membership.Node
		Rank Rank
		// For is the host to which the instance moves, or zero.
		For membership.Node
	}
)

// Messages with which the host of a load-balanced singleton finds a less loaded host.
type (
	// Claim asks a host to take over the instance. Load is the sender's load.
	Claim struct {
		From membership.Node
		Load component.Load
	}
	// Offer reports the sender's load, in answer to a survey (see [Fitness]) or a [Claim]. Agreed
	// is set if the sender accepts the Claim and expects the instance.
	Offer struct {
		From   membership.Node
		Load   component.Load
		Agreed bool
	}
)

func appendNode(b []byte, n membership.Node) []byte {
	return wire.AppendUint64(wire.AppendString(b, n.Addr), n.UID)
}

func readNode(r *wire.Reader) membership.Node {
	return membership.Node{Addr: r.String(), UID: r.Uint64()}
}

func decodeNode(b []byte) (membership.Node, error) {
	r := wire.NewReader(b)
	n := readNode(r)
	return n, r.Err()
}

func appendAt(b []byte, n membership.Node, e actor.Epoch) ([]byte, error) {
	return e.Append(appendNode(b, n)), nil
}

func decodeAt(b []byte) (membership.Node, actor.Epoch, error) {
	r := wire.NewReader(b)
	var e actor.Epoch
	n := readNode(r)
	r.Part(e.Decode)
	return n, e, r.Err()
}

// The encoding of each message begins with the sender's address and incarnation, followed by the
// other fields. New fields must be added at the end.

// AppendWire appends the wire form.
func (m HandOverToMe) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(b, m.From), nil
}

// DecodeWire reads the wire form.
func (m *HandOverToMe) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, err = decodeNode(b)
	return err
}

// AppendWire appends the wire form.
func (m HandOverDone) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendUvarint(appendNode(b, m.From), m.UpTo), nil
}

// DecodeWire reads the wire form.
func (m *HandOverDone) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.UpTo = readNode(r), r.Uvarint()
	return r.Err()
}

// AppendWire appends the wire form.
func (m Where) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendNode(b, m.From), nil
}

// DecodeWire reads the wire form.
func (m *Where) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, err = decodeNode(b)
	return err
}

// AppendWire appends the wire form.
func (m Here) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendAt(b, m.From, m.Epoch)
}

// DecodeWire reads the wire form.
func (m *Here) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, m.Epoch, err = decodeAt(b)
	return err
}

// AppendWire appends the wire form.
func (m Pause) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendAt(b, m.From, m.Epoch)
}

// DecodeWire reads the wire form.
func (m *Pause) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, m.Epoch, err = decodeAt(b)
	return err
}

// AppendWire appends the wire form.
func (m Paused) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendAt(b, m.From, m.Epoch)
}

// DecodeWire reads the wire form.
func (m *Paused) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, m.Epoch, err = decodeAt(b)
	return err
}

// AppendWire appends the wire form.
func (m Unfit) AppendWire(_ codec.Scope, b []byte) ([]byte, error) { return appendNode(b, m.From), nil }

// DecodeWire reads the wire form.
func (m *Unfit) DecodeWire(_ codec.Scope, b []byte) (err error) {
	m.From, err = decodeNode(b)
	return err
}

// AppendWire appends the wire form.
func (m Fitness) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBool(wire.AppendBool(appendNode(b, m.From), m.Fit), m.Survey), nil
}

// DecodeWire reads the wire form.
func (m *Fitness) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.Fit, m.Survey = readNode(r), r.Bool(), r.Bool()
	return r.Err()
}

// AppendWire appends the wire form.
func (m Yielded) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(wire.AppendUvarint(appendNode(b, m.From), m.Rank.Behind), m.Rank.Round)
	return appendNode(b, m.For), nil
}

// DecodeWire reads the wire form.
func (m *Yielded) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.Rank, m.For = readNode(r), Rank{Behind: r.Uvarint(), Round: r.Uvarint()}, readNode(r)
	return r.Err()
}

func appendLoad(b []byte, l component.Load) []byte {
	return wire.AppendBool(wire.AppendUvarint(b, l.Instances), l.WasReady)
}

func readLoad(r *wire.Reader) component.Load {
	return component.Load{Instances: r.Uvarint(), WasReady: r.Bool()}
}

// AppendWire appends the wire form.
func (m Claim) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return appendLoad(appendNode(b, m.From), m.Load), nil
}

// DecodeWire reads the wire form.
func (m *Claim) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.Load = readNode(r), readLoad(r)
	return r.Err()
}

// AppendWire appends the wire form.
func (m Offer) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	return wire.AppendBool(appendLoad(appendNode(b, m.From), m.Load), m.Agreed), nil
}

// DecodeWire reads the wire form.
func (m *Offer) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	m.From, m.Load, m.Agreed = readNode(r), readLoad(r), r.Bool()
	return r.Err()
}
