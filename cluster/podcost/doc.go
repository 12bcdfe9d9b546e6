// Package podcost sets the pod deletion cost, which tells Kubernetes which pods to remove first
// when a deployment scales down.
//
// By default, Kubernetes mostly removes the youngest pods. This package gives each pod the
// annotation controller.kubernetes.io/pod-deletion-cost, so that the pods with the least to lose
// are removed first.
//
// # Guarantees
//
//   - The annotation is written at the start, because it outlives a restart of the container.
//     Afterwards, the annotation is written only when the cost has changed, and at most once in
//     [Config].Every.
//   - The node doesn't depend on the annotation. If the Kubernetes API refuses or doesn't answer,
//     the failure is logged once, and the write is retried. After 429 or 5xx the write is retried
//     for up to 30 seconds, and not before Retry-After.
//
// # Duties
//
//   - The service account needs a role with the verb patch for pods.
//   - The annotation works for deployments and replica sets. Stateful sets remove the pod with the
//     highest number, regardless of its cost.
//
// # Tour
//
// Call [Start] once on each node.
package podcost
