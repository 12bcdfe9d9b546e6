package adminapi

// Feed is the status of a feed on one node, with the partitions that the node consumes.
type Feed struct {
	Name string `json:"name"`
	Node string `json:"node"`
	// Broker is the error text from the message broker. It is empty if the broker is usable.
	Broker     string          `json:"broker,omitempty"`
	Partitions []FeedPartition `json:"partitions"`
}

// FeedPartition describes a partition that is assigned to a node.
type FeedPartition struct {
	Partition string `json:"partition"` // topic and partition number, such as payments/3
	Lag       int64  `json:"lag"`
	Buffered  int    `json:"buffered"`
	Stopped   bool   `json:"stopped"`
	Trouble   string `json:"trouble,omitempty"` // why the partition has stopped or stalled
	Offset    *int64 `json:"offset,omitempty"`  // offset of the failing record, which an operator can skip
	// Temporary indicates that an outage or a rollout may explain the partition's failure. Skipping
	// the record could then lose a valid record.
	Temporary bool `json:"temporary,omitempty"`
}

// Feeds lists the feeds of one node or of all nodes.
type Feeds struct {
	Feeds   []Feed      `json:"feeds"`
	Unasked []NodeError `json:"unasked"` // nodes that didn't answer
}
