package adminapi

import "encoding/json"

// Data is the status of one replicator of distributed data (package ddata).
type Data struct {
	Name     string `json:"name"`
	Ready    bool   `json:"ready"`    // whether this node has all data that existed when it joined
	Replicas int    `json:"replicas"` // number of nodes that replicate the data
}

// DataList lists the replicators of a node.
type DataList struct {
	Data []Data `json:"data"`
}

// Key describes one key of distributed data, without its value.
type Key struct {
	Key   string `json:"key"`
	Type  string `json:"type"`
	Bytes int    `json:"bytes"`
}

// Keys is one page of the list of a replicator's keys.
type Keys struct {
	Data
	Keys []Key  `json:"keys"`
	Next string `json:"next,omitempty"` // value of the parameter "after" for the next page
}

// Value is a key of distributed data together with its value on this node.
type Value struct {
	Key
	Value      json.RawMessage `json:"value,omitempty"`
	ValueError string          `json:"valueError,omitempty"` // why the key's value couldn't be included
}
