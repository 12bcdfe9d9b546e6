package platform

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"github.com/troupe-go/troupe/internal/ops/pemfile"
	"github.com/troupe-go/troupe/internal/ops/setting"
)

// Kubernetes is a client of the Kubernetes API with the rights of a service account. It is
// safe for concurrent use.
type Kubernetes struct {
	API string // URL of the API server; by default from the environment
	// Account is the directory with the service account's files token, ca.crt and namespace. It
	// defaults to the directory where Kubernetes mounts them.
	Account   string
	Namespace string            // namespace of the requests; by default the service account's
	Transport http.RoundTripper // HTTP transport; by default one that trusts only ca.crt

	mu        sync.Mutex
	client    *Client
	authority string // contents of ca.crt when the cached client was created
}

// Do sends a request for objects in the client's namespace, and decodes the response into answer.
// api is the API's group and version, such as "apis/coordination.k8s.io/v1", and path is the part
// of the URL after the namespace. The body of a PATCH is a JSON merge patch.
//
// Do retries temporary failures, so a write must be idempotent or conditional. If a write is
// refused after an attempt whose outcome is unknown, the error also wraps [ErrUncertain].
func (k *Kubernetes) Do(ctx context.Context, method, api, path string, body, answer any) error {
	uncertain := false
	err := retry(ctx, func() error {
		err := k.send(ctx, method, api, path, body, answer)
		uncertain = uncertain || method != http.MethodGet && mayHaveHappened(err)
		return err
	})
	if uncertain && err != nil && !mayHaveHappened(err) {
		return fmt.Errorf("%w (%w)", err, ErrUncertain)
	}
	return err
}

func (k *Kubernetes) send(ctx context.Context, method, api, path string, body, answer any) error {
	namespace := k.Namespace
	if namespace == "" {
		name, err := k.file("namespace")
		if err != nil {
			return err
		}
		namespace = name
	}
	client, err := k.trusted()
	if err != nil {
		return err
	}
	token, err := k.file("token")
	if err != nil {
		return err
	}
	header := map[string]string{"Authorization": "Bearer " + token}
	if method == http.MethodPatch {
		header["Content-Type"] = "application/merge-patch+json"
	}
	_, err = client.Do(ctx, Request{
		Method: method, Path: "/" + api + "/namespaces/" + url.PathEscape(namespace) + "/" + path, Body: body, Header: header,
	}, answer)
	if Refused(err, http.StatusForbidden) {
		return fmt.Errorf("%w: give the service account a role that permits it", err)
	}
	return err
}

// address returns the URL of the API server. Unless k.API is set, it prefers the environment
// variables that Kubernetes sets in each container, so that requests don't depend on DNS.
func (k *Kubernetes) address() string {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	switch {
	case k.API != "":
		return k.API
	case host != "" && port != "":
		return "https://" + net.JoinHostPort(host, port)
	default:
		return "https://kubernetes.default.svc"
	}
}

// Close closes idle connections. The client can still be used.
func (k *Kubernetes) Close() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil {
		k.client.Close()
	}
}

// Check returns an error if the service account's token or CA certificate can't be loaded. It sends
// no request.
func (k *Kubernetes) Check() error {
	_, err := k.file("token")
	if err == nil {
		_, err = k.trusted()
	}
	return err
}

// file returns the contents of the named file in the service account's directory.
func (k *Kubernetes) file(name string) (string, error) {
	text, err := setting.ReadToken(k.path(name))
	if err != nil {
		return "", explainAccount(err)
	}
	return text, nil
}

// explainAccount adds the likely cause to an error from reading a file of the service account.
func explainAccount(err error) error {
	return fmt.Errorf("%w: this needs a pod whose service account is mounted", err)
}

func (k *Kubernetes) path(name string) string {
	return filepath.Join(cmp.Or(k.Account, "/var/run/secrets/kubernetes.io/serviceaccount"), name)
}

// trusted returns a client that trusts the certificate authority in ca.crt. The client is cached,
// and is replaced when that file changes.
func (k *Kubernetes) trusted() (*Client, error) {
	authority, transport := "", k.Transport
	if transport == nil {
		text, err := pemfile.ReadAtMost(k.path("ca.crt"), setting.FileMax)
		if err != nil {
			return nil, explainAccount(err)
		}
		authority = string(text)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.client != nil && k.authority == authority {
		return k.client, nil
	}
	if transport == nil {
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM([]byte(authority)) {
			return nil, fmt.Errorf("%s has no certificate", k.path("ca.crt"))
		}
		transport = Transport(&tls.Config{RootCAs: roots})
	}
	client, err := NewClient(k.address(), transport)
	if err != nil {
		return nil, err
	}
	if k.client != nil {
		k.client.Close()
	}
	k.client, k.authority = client, authority
	return client, nil
}
