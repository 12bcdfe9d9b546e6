package main

// This file replaces ../save.go in the build with the release.

import "github.com/troupe-go/troupe/sharding"

func saveInDatabase(*sharding.Config[any]) { panic("the release has no setting Save") }
