package adminapi

// Remembered compares the store of remembered entities with the entities that a node runs.
type Remembered struct {
	Type     string   `json:"type"`
	Node     string   `json:"node"`
	Entities int      `json:"entities"` // remembered ones that the node should run
	Missing  IDSample `json:"missing"`  // run, and aren't in the store
	Surplus  IDSample `json:"surplus"`  // are in the store, and don't run
	Rebuilt  bool     `json:"rebuilt"`  // the store agrees with the node now
}

// IDSample is the beginning of a list of ids.
type IDSample struct {
	Total int      `json:"total"`
	IDs   []string `json:"ids"` // 100 of them at most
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

// Region is one entity type on one node.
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
}

// Regions lists the regions of a node.
type Regions struct {
	Types []Region `json:"types"`
}

// Allocation says which nodes host the shards of one entity type.
type Allocation struct {
	Type        string      `json:"type"`
	Coordinator string      `json:"coordinator"`
	Active      bool        `json:"active"`
	Nodes       []ShardHost `json:"nodes"`
}

// ShardHost is a node with its shards.
type ShardHost struct {
	Node     string   `json:"node"`
	Shards   []int    `json:"shards"`
	Entities *int     `json:"entities"`      // null: the node didn't answer
	PerShard []int    `json:"perShard"`      // entities in each of Shards; null likewise
	Why      []string `json:"why,omitempty"` // each of Shards is on the node
}

// Entity says where an entity is.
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
	Delivered uint64 `json:"delivered"` // messages to entities on this node
	Failed    uint64 `json:"failed"`    // entities
	// AsksFailed and Latency are about the asks that this node has sent. Empty buckets are left out.
	AsksFailed uint64          `json:"asksFailed"`
	Latency    []LatencyBucket `json:"latency"`
}

// LatencyBucket counts the sampled asks with a latency between the previous bound and this one.
type LatencyBucket struct {
	UpToSeconds float64 `json:"upToSeconds"` // 0: the last bucket, which has no bound
	Asks        uint64  `json:"asks"`
}

// Busiest lists the entities and shards of one node that handle the most messages.
type Busiest struct {
	Node     string `json:"node"`
	Entities []Load `json:"entities"`
	Shards   []Load `json:"shards"`
}

// Load is the work of an entity or a shard.
type Load struct {
	Type      string  `json:"type"`
	Shard     int     `json:"shard"`
	ID        string  `json:"id,omitempty"` // only of an entity, as is Path
	Path      string  `json:"path,omitempty"`
	PerSecond float64 `json:"perSecond"` // handled messages
	Waiting   int     `json:"waiting"`
}
