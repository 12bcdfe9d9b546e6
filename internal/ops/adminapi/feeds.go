package adminapi

// Feed is one node's part of a feed.
type Feed struct {
	Name       string          `json:"name"`
	Node       string          `json:"node"`
	Broker     string          `json:"broker,omitempty"` // why the broker can't be used
	Partitions []FeedPartition `json:"partitions"`
}

// FeedPartition describes a partition that is assigned to a node.
type FeedPartition struct {
	Partition string `json:"partition"` // the topic and the number, such as payments/3
	Lag       int64  `json:"lag"`
	Buffered  int    `json:"buffered"`
	Stopped   bool   `json:"stopped"`
	Trouble   string `json:"trouble,omitempty"` // why the partition has stopped or stalled
	Offset    *int64 `json:"offset,omitempty"`  // of the record that an operator can skip
	// Temporary says that an outage or a rollout may explain the trouble, so that to skip the record would lose a good record.
	Temporary bool `json:"temporary,omitempty"`
}

// Feeds lists the feeds of one node or of all.
type Feeds struct {
	Feeds   []Feed      `json:"feeds"`
	Unasked []NodeError `json:"unasked"` // nodes that didn't answer
}
