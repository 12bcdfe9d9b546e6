package wire

// NodeEnd is what remoting knows about an incarnation of a node that is gone.
type NodeEnd struct {
	// ReportsMoves says that the node has told askers when it passed their requests on. Nodes before release 0.5 don't.
	ReportsMoves bool
	// NothingWaits says that no message waits for the next incarnation at the node's address.
	NothingWaits bool
}
