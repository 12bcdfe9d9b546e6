package actor

// ProtocolResult stands for a message of one of Troupe's own protocols, which overload.IsOwn
// recognizes by the package that declares the type. The packages with real protocols depend on
// actor, so Go would compile them a second time if these tests imported them.
type ProtocolResult = protocolResult

type protocolResult struct {
	Confirmed int
	Err       error
}
