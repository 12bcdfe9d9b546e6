package adminapi

// Remembered is the result of comparing the store of remembered entities with the entities that a
// node runs.
type Remembered struct {
	Type     string `json:"type"`
	Node     string `json:"node"`
	Entities int    `json:"entities"` // number of remembered entities that the node should run
	// Entities that are running but are missing from the store of remembered entities.
	Missing IDSample `json:"missing"`
	// Entities that are in the store of remembered entities but aren't running.
	Surplus IDSample `json:"surplus"`
	// Whether the store of remembered entities was updated to match the entities that run on the
	// node.
	Rebuilt bool `json:"rebuilt"`
}

// IDSample holds the first ids of a list, and the list's total length.
type IDSample struct {
	Total int      `json:"total"`
	IDs   []string `json:"ids"` // the first ids of the list, at most 100
}

// EntityTypes lists the entity types of a node, as Akka Management does.
type EntityTypes struct {
	EntityTypeKeys []string `json:"entityTypeKeys"`
}

// LocalShard is a shard on the node, with the field names of Akka Management.
type LocalShard struct {
	ShardID     string `json:"shardId"`
	NumEntities int    `json:"numEntities"`
}

// LocalShards lists the shards of one entity type on the node.
type LocalShards struct {
	Regions []LocalShard `json:"regions"`
}

// Region holds the sharding statistics of one entity type on one node.
type Region struct {
	Type          string `json:"type"`
	Coordinator   string `json:"coordinator,omitempty"`
	Registered    bool   `json:"registered"`
	Shards        int    `json:"shards"`
	Entities      int    `json:"entities"`
	Waiting       int    `json:"waiting"`
	Activated     uint64 `json:"activated"`
	Passivated    uint64 `json:"passivated"`
	Failed        uint64 `json:"failed"`
	ShardsStarted uint64 `json:"shardsStarted"`
	ShardsStopped uint64 `json:"shardsStopped"`
	ShardsStuck   uint64 `json:"shardsStuck"`
	// BuiltIn is set if Troupe runs the entities for its own purposes.
	BuiltIn bool `json:"builtIn,omitempty"`
}

// Regions lists the regions of a node.
type Regions struct {
	Types []Region `json:"types"`
}

// Allocation lists the nodes that host the shards of one entity type.
type Allocation struct {
	Type        string      `json:"type"`
	Coordinator string      `json:"coordinator"`
	Active      bool        `json:"active"`
	Nodes       []ShardHost `json:"nodes"`
}

// ShardHost is a node with its shards.
type ShardHost struct {
	Node     string `json:"node"`
	Shards   []int  `json:"shards"`
	Entities *int   `json:"entities"` // number of entities on the node; null if it didn't answer
	// PerShard[i] is the number of entities in Shards[i]. It is null if the node didn't answer.
	PerShard []int    `json:"perShard"`
	Why      []string `json:"why,omitempty"` // Why[i] explains why Shards[i] is placed on this node
	// Backups[i] describes the copy of Shards[i]. It is omitted if the type has no backups, or the
	// node didn't answer.
	Backups []ShardBackup `json:"backups,omitempty"`
}

// ShardBackup describes the copy of a shard's states.
type ShardBackup struct {
	Status string `json:"status"`           // a sharding.BackupStatus
	Holder string `json:"holder,omitempty"` // address of the host that keeps the copy, if there is one
}

// Entity reports the shard and the node that an entity belongs to.
type Entity struct {
	Type  string `json:"type"`
	ID    string `json:"id"`
	Shard int    `json:"shard"`
	Node  string `json:"node,omitempty"`
	Why   string `json:"why"`
}

// TypeFigures are the counters of one entity type on one node.
type TypeFigures struct {
	Type      string `json:"type"`
	Entities  int    `json:"entities"`
	Delivered uint64 `json:"delivered"` // number of messages delivered to entities on this node
	Failed    uint64 `json:"failed"`    // number of entities that have failed on this node
	// AsksFailed is the number of failed asks that this node has sent to the entity type. Latency
	// is a histogram of this node's asks, without the empty buckets.
	AsksFailed uint64          `json:"asksFailed"`
	Latency    []LatencyBucket `json:"latency"`
	// BuiltIn has the same meaning as [Region].BuiltIn.
	BuiltIn bool `json:"builtIn,omitempty"`
}

// LatencyBucket is one bucket of a latency histogram. It counts the sampled asks with a latency
// between the previous bucket's bound and UpToSeconds.
type LatencyBucket struct {
	UpToSeconds float64 `json:"upToSeconds"` // the bucket's upper bound; 0 for the last, unbounded bucket
	Asks        uint64  `json:"asks"`
}

// Busiest lists the entities and shards of one node that handle the most messages, and the entities
// for which the most messages wait.
type Busiest struct {
	Node     string `json:"node"`
	Entities []Load `json:"entities"`
	Shards   []Load `json:"shards"`
	Backlogs []Load `json:"backlogs"`
}

// Load holds the message rate and the backlog of an entity or a shard.
type Load struct {
	Type      string  `json:"type"`
	Shard     int     `json:"shard"`
	ID        string  `json:"id,omitempty"` // entity id; ID and Path are empty for a shard's load
	Path      string  `json:"path,omitempty"`
	PerSecond float64 `json:"perSecond"` // number of messages handled per second
	Waiting   int     `json:"waiting"`
}
