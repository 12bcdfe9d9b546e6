package adminapi

import "encoding/json"

// Data is a replicator of distributed data.
type Data struct {
	Name     string `json:"name"`
	Ready    bool   `json:"ready"`    // this node has all data that existed when it joined
	Replicas int    `json:"replicas"` // nodes that have the data
}

// DataList lists the replicators of a node.
type DataList struct {
	Data []Data `json:"data"`
}

// Key is a key of distributed data.
type Key struct {
	Key   string `json:"key"`
	Type  string `json:"type"`
	Bytes int    `json:"bytes"`
}

// Keys is a page of keys.
type Keys struct {
	Data
	Keys []Key  `json:"keys"`
	Next string `json:"next,omitempty"` // what after has to be for the next page
}

// Value is a key with its local value.
type Value struct {
	Key
	Value      json.RawMessage `json:"value,omitempty"`
	ValueError string          `json:"valueError,omitempty"` // why there is no Value
}
