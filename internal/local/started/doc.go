// Package started lists the components that were started on a system, by name: entity types,
// singletons, distributed data, leases, projections. A system has one [Registry] for each Go type
// of component. Management reads the registries, and a second start of a name finds the first.
package started
