package main

// This file replaces ../steps.go in the build with release 0.7.

import (
	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/saga"
)

// ask returns an ordinary step with the name of the parallel one.
func (s *service) ask() saga.Step[Order] { return saga.Step[Order]{Name: "ask", Do: s.call} }

// limit leaves the step without a limit.
func (*service) limit(*troupe.Node, *saga.Step[Order]) error { return nil }
