package main

import "github.com/troupe-go/troupe/sharding"

func withBackups(cfg sharding.Config[any], backups int) sharding.Config[any] {
	cfg.Backups = backups
	return cfg
}
