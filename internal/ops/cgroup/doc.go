// Package cgroup reads the limits that the control group of this process has, in version 1 or 2.
// A container has a group of its own.
package cgroup
