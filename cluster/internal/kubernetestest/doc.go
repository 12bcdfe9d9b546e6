// Package kubernetestest tests Troupe's Kubernetes support: discovery in cluster/bootstrap, the
// leases of cluster/lease/kubernetes, cluster/podcost, and the manifests in deploy/kubernetes. It
// is a separate module, so that users of Troupe don't depend on the Kubernetes API types.
//
// Some tests validate the manifests, Troupe's requests and the mock responses of other tests
// against those types. TestControlPlane runs a real Kubernetes API server with its controllers, and
// simulates the worker machines. If the Kubernetes binaries are missing, it is skipped with a
// message that explains what to install.
package kubernetestest
