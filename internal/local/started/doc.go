// Package started records the components that were started on a system, by name: entity types,
// singletons, distributed data, leases and projections. A system has one [Registry] for each Go
// type of component. Package management reads the registries, and starting a name a second time
// returns the existing component.
package started
