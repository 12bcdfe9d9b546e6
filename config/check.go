package config

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/resolver"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
	"github.com/troupe-go/troupe/management"
	"github.com/troupe-go/troupe/remote"
)

// validation returns a function that validates the given config struct, or nil if the struct has no
// validation of its own. The function reads the struct at each call, so the caller can change
// fields and validate again.
func validation(of reflect.Value) func() error {
	switch c := of.Addr().Interface().(type) {
	case *membership.Config:
		return nil // validateCluster checks it as part of cluster.Config
	case *cluster.Config:
		return func() error { return validateCluster(*c) }
	case *management.Config:
		return func() error { return errors.Join(validateListen(c.Listen), validateManagement(*c)) }
	case *bootstrap.Config:
		return func() error { return errors.Join(validateListen(c.Listen), c.Validate()) }
	case *remote.Config:
		return func() error { return errors.Join(validateListen(c.Listen), c.Validate()) }
	case interface{ Validate() error }:
		return c.Validate
	}
	if _, ok := of.Interface().(downing.Strategy); ok {
		return func() error { return resolver.Validate(of.Interface().(downing.Strategy)) }
	}
	return nil
}

// noPort is the value of management.listen with which the management API opens no port.
const noPort = "none"

func validateManagement(c management.Config) error {
	if c.Listen == noPort {
		c.Listen = ""
	}
	return c.Validate()
}

// validateCluster validates c, including the membership settings and seed addresses whose errors a
// node would otherwise discover only when it joins.
func validateCluster(c cluster.Config) error {
	m := c.Membership
	m.Roles, m.AppVersion, m.Seeds = c.Roles, c.AppVersion, c.Seeds
	m.Self, m.Cluster, m.Rand = membership.Node{Addr: "localhost:1", UID: 1}, "x", rand.New(rand.NewPCG(1, 1))
	m.Cluster = cmp.Or(c.Name, m.Cluster)
	wire := remote.Config{Listen: c.Listen, Advertise: c.Advertise, Cluster: c.Name}
	errs := []error{c.Validate(), gossip.Validate(m), wire.Validate(), validateListen(c.Listen)}
	for _, seed := range c.Seeds {
		if _, _, err := net.SplitHostPort(seed); err != nil && memberdata.ValidAddr(seed) == nil {
			errs = append(errs, fmt.Errorf("Seeds: %w; write host:port, and an IPv6 address in brackets", err))
		}
	}
	return errors.Join(errs...)
}

// validateListen checks the IP address and port number of a listen address. The Validate methods
// leave these checks to the call that binds the port.
func validateListen(listen string) error {
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return nil // Validate reports it, unless the address is empty
	}
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(host, ".") && strings.Trim(host, "0123456789.") == "" {
		return fmt.Errorf("Listen %q: the host is no valid IP address", listen)
	}
	if _, err := net.LookupPort("tcp", port); err != nil {
		return fmt.Errorf("Listen %q: want a port from 0 to 65535", listen)
	}
	return nil
}

// check validates a decoded struct, and reports the errors that are caused by its leaves, the
// fields that the file or the environment has set. A leaf causes an error if replacing its value
// with a harmless substitute makes the error disappear.
//
// Other errors are ignored, because the program may set more fields before it uses the struct. The
// function that receives the struct reports any errors that remain.
func (d *decoder) check(of reflect.Value, leaves []leaf) {
	validate := validation(of)
	if validate == nil {
		return
	}
	var had []reflect.Value
	for _, l := range leaves {
		had = append(had, copyOf(l.field))
	}
	for range leaves {
		l, wrong := culprit(leaves, messages(validate()), validate)
		if l == nil {
			break
		}
		d.fail(l.from, "%s", l.blame(wrong))
		d.blamed = append(d.blamed, *l)
		l.field.SetZero() // reveals further errors; restored below
	}
	for i, l := range leaves {
		l.field.Set(had[i])
	}
}

func copyOf(v reflect.Value) reflect.Value {
	c := reflect.New(v.Type()).Elem()
	c.Set(v)
	return c
}

// culprit finds the setting that causes one of the validation errors in wrong. It returns the first
// of leaves (the fields that were set) whose replacement removes an error, together with that
// error's message. It returns nil if there is no such field.
func culprit(leaves []leaf, wrong []string, validate func() error) (*leaf, string) {
	for _, w := range wrong {
		for i, l := range leaves {
			had := copyOf(l.field)
			for _, other := range substitutes(l.field) {
				l.field.Set(other)
				now := messages(validate())
				// Many checks stop at their first error, so a substitute that is itself wrong can
				// hide w.
				hides := !strings.Contains(w, l.name) &&
					slices.ContainsFunc(now, func(m string) bool { return strings.HasPrefix(m, l.name) && !slices.Contains(wrong, m) })
				fixed := !hides && !slices.Contains(now, w)
				l.field.Set(had)
				if fixed {
					return &leaves[i], w
				}
			}
		}
	}
	return nil, ""
}

// substitutes returns replacement values for v that pass almost every validation, for use in
// finding the cause of an error. It returns none for a zero value or a Boolean, which are never out
// of range.
func substitutes(v reflect.Value) (all []reflect.Value) {
	texts := []string{"x", "localhost:1", "/user/x"}
	switch {
	case v.IsZero() || v.Kind() == reflect.Bool:
	case v.CanInt() || v.CanUint() || v.CanFloat() || v.Kind() == reflect.Map:
		all = append(all, reflect.Zero(v.Type()))
	case v.Kind() == reflect.String:
		for _, s := range texts {
			all = append(all, reflect.ValueOf(s).Convert(v.Type()))
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.String:
		for _, s := range texts {
			one := reflect.MakeSlice(v.Type(), 1, 1)
			one.Index(0).SetString(s)
			all = append(all, one)
		}
	}
	return all
}

func messages(err error) (all []string) {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range joined.Unwrap() {
			all = append(all, messages(e)...)
		}
		return all
	}
	if err != nil {
		all = strings.Split(err.Error(), "\n")
	}
	return all
}

// blame rewrites the validation message wrong so that it begins with the leaf's configuration key
// instead of the Go field name.
func (l leaf) blame(wrong string) string {
	before, after, found := strings.Cut(wrong, l.name)
	if found && !strings.Contains(before, " ") {
		return l.path + after
	}
	return l.path + ": " + strings.TrimPrefix(wrong, l.path[strings.LastIndex(l.path, ".")+1:]+": ")
}
