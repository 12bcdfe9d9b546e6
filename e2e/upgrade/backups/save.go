package main

import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/sharding"
)

// saveInDatabase turns on the setting Save. The release's program lacks it.
func saveInDatabase(cfg *sharding.Config[any]) { cfg.Save = troupe.InDatabase }
