// Package cgroup reads the CPU and memory limits of the process's Linux control group (cgroup),
// which in a container are the container's limits. It supports cgroup versions 1 and 2.
package cgroup
