// Package podcost tells Kubernetes which pods to remove first when a deployment shrinks.
//
// Without it, Kubernetes mostly removes the youngest pods. With it, each pod has the
// annotation controller.kubernetes.io/pod-deletion-cost, and those where little would be lost
// go first.
//
// # Guarantees
//
//   - The annotation is written at the start, because it outlives a restart of the container.
//     After that it is written only when the cost has changed, and at most once in [Config].Every.
//   - Nothing depends on it. If the Kubernetes API refuses or doesn't answer, that is logged
//     once, and tried again. After 429 or 5xx the write is retried for up to 30 seconds, and not
//     before Retry-After.
//
// # Duties
//
//   - The service account needs a role with the verb patch for pods.
//   - It works for deployments and replica sets. Stateful sets remove the pod with the highest
//     number, whatever it costs.
//
// # Tour
//
// Call [Start] once on each node.
//
// Reading order: podcost.go.
package podcost
