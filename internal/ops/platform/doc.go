// Package platform provides clients for the APIs of the platforms on which nodes are deployed:
// Kubernetes, etcd and Consul.
//
// The HTTP clients are used for service discovery (cluster/bootstrap) and for leases
// (cluster/lease). They follow these rules:
//
//   - The size of a response is limited. A request is aborted when its context is done, or after 30
//     seconds.
//   - Requests to Kubernetes and etcd are retried after the statuses 429 and 5xx and after
//     connection failures, within the time limit of their context, or for 5 seconds if the context
//     has none.
//   - Tokens and passwords are read from their files each time that they are sent, because
//     platforms rotate them while a program runs.
//   - Redirects aren't followed, because they could leak a token to another server. Proxies aren't
//     used.
//   - An error names the service that failed, and quotes its response. The same failure always
//     produces the same text, so callers can avoid logging it repeatedly.
package platform

// Design
//
// Client makes a single attempt at a JSON request, and classifies its failure: a Refusal is a
// response with an error status, and unanswered means that there was no complete response.
// Kubernetes and Etcd add authentication and retries, and Etcd also fails over between members. A
// failed attempt may have taken effect, so only idempotent or conditional requests may be retried.
// Both clients remember such attempts, so that a conflict with the caller's own earlier write isn't
// reported as a definite failure; see ErrUncertain. The only lock, Kubernetes.mu, guards a cached
// Client.
//
// Start reading with client.go, then retry.go and etcd_members.go.
