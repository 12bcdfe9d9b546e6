// Package platform sends requests to Kubernetes, etcd and Consul over HTTP, for lookups
// (cluster/bootstrap) and for leases (cluster/lease).
//
//   - Answers are read up to a limit. A request ends with its context, or after 30 seconds.
//   - Requests to Kubernetes and etcd are retried after 429, 5xx and failures of the connection,
//     within the time limit of their context, or for 5 seconds if the context has none.
//   - Tokens and passwords are read from their files when they are sent, because platforms
//     replace them while a program runs.
//   - Redirects aren't followed, because they could take a token elsewhere. Proxies aren't
//     used.
//   - Errors say which service has failed and what it has answered. They stay the same while
//     nothing changes, so a log needn't repeat them.
package platform

// Read client.go, retry.go, kubernetes.go, etcd.go, etcd_members.go.
