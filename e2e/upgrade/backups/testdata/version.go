package main

// This file replaces ../version.go in the build with the release, which has no backups.

import "github.com/troupe-go/troupe/sharding"

func withBackups(cfg sharding.Config[any], _ int) sharding.Config[any] { return cfg }
