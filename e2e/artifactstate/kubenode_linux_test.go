package artifactstate_test

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/e2e/drill"
	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// bridgeIP is the machine's address on the pod network, as in the files of testdata/kubelet.
const bridgeIP = "10.244.0.1"

// kubeNode is a Kubernetes cluster of one machine, with a kubelet, kube-proxy and containerd. Its
// methods act on one deployment.
type kubeNode struct {
	*podman               // builds the images
	plane                 *servertest.ControlPlane
	namespace, deployment string
}

func cniPlugins() string { return cmp.Or(os.Getenv("CNI_PATH"), "/usr/lib/cni") }

func needKubelet(t *testing.T) {
	t.Helper()
	for _, name := range []string{"containerd", "ctr", "runc", "podman", "nft", cniPlugins() + "/bridge"} {
		platform(t, name, "use .ci/run --only kubelet, which installs it")
	}
	servertest.KubernetesProgram(t, "kubelet")
}

// startKubeNode starts the cluster with these images of p, and with PostgreSQL's. Call it only if
// confined has returned true.
func (p *podman) startKubeNode(t *testing.T, namespace, deployment string, images ...string) *kubeNode {
	t.Helper()
	require.Equal(t, 1, os.Getpid(), "the test isn't confined")
	k := &kubeNode{podman: p, namespace: namespace, deployment: deployment}
	p.imageOf(t, "localhost/pause:latest", "#!/bin/sh\nexec sleep infinity\n", "/usr/bin", "/usr/bin/sleep")
	images = append(images, "localhost/pause:latest", p.postgresImage(t))
	k.plane = servertest.KubernetesAt(t, bridgeIP, "*")
	t.Cleanup(func() { k.explain(t) })
	require.NoError(t, os.Symlink(cniPlugins(), "/run/cni-plugins"))
	daemon(t, "containerd", "--config=testdata/kubelet/containerd.toml")
	drill.Until(t, time.Minute, "containerd answers", func() error { return exec.Command("ctr", "version").Run() })
	archive := filepath.Join(t.TempDir(), "images.tar")
	p.do(t, append([]string{"save", "--multi-image-archive", "--output=" + archive}, images...)...)
	ctr(t, "images", "import", archive)

	config := "--kubeconfig=" + k.plane.Config
	daemon(t, servertest.KubernetesProgram(t, "kubelet"), config, "--config=testdata/kubelet/kubelet.yaml", "--node-ip="+bridgeIP)
	k.kubectl(t, "wait", "--for=create", "--timeout=1m", "node/machine")
	k.kubectl(t, "wait", "--for=condition=Ready", "--timeout=1m", "node/machine")
	// The zeros leave the settings of connection tracking alone; its size applies to the whole machine.
	daemon(t, servertest.KubernetesProgram(t, "kube-proxy"), config, "--proxy-mode=nftables", "--oom-score-adj=0",
		"--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	k.serveNames(t)
	return k
}

// daemon starts a program, which the kernel kills when the test's process namespace ends.
func daemon(t *testing.T, program string, args ...string) {
	t.Helper()
	log, err := os.Create("/var/log/" + filepath.Base(program) + ".log")
	require.NoError(t, err)
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
}

// explain prints the pods, the events and the end of each log, if the test has failed.
func (k *kubeNode) explain(t *testing.T) {
	if !t.Failed() {
		return
	}
	state, _ := k.plane.Kubectl("get", "pods,events", "--all-namespaces").CombinedOutput()
	logs, _ := exec.Command("sh", "-c", "tail -n 40 /var/log/*.log /var/log/containers/*").CombinedOutput()
	t.Logf("%s\n%s", state, logs)
}

func ctr(t *testing.T, args ...string) string {
	t.Helper()
	return output(t, exec.Command("ctr", append([]string{"--namespace=k8s.io"}, args...)...))
}

func (k *kubeNode) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return output(t, k.plane.Kubectl(append(args, "--namespace", k.namespace)...))
}

// enforceRestricted makes the namespace refuse pods that break the Pod Security Standard "restricted".
func (k *kubeNode) enforceRestricted(t *testing.T) {
	t.Helper()
	k.kubectl(t, "label", "namespace", k.namespace, "pod-security.kubernetes.io/enforce=restricted")
}

// serviceIP returns the cluster IP of a service, or nil if there is none.
func (k *kubeNode) serviceIP(name string) net.IP {
	var service struct{ Spec struct{ ClusterIP string } }
	_ = k.plane.Do("", http.MethodGet, "/api/v1/namespaces/"+k.namespace+"/services/"+name, nil, &service)
	return net.ParseIP(service.Spec.ClusterIP).To4()
}

// serveNames takes the place of CoreDNS. It resolves only the cluster IPs of the namespace's services.
func (k *kubeNode) serveNames(t *testing.T) {
	t.Helper()
	conn, err := net.ListenPacket("udp", bridgeIP+":53")
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for {
			query := make([]byte, 1500)
			_, from, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(k.resolve(query), from)
		}
	}()
}

// resolve returns the response to a DNS query, in the format of RFC 1035.
func (k *kubeNode) resolve(query []byte) []byte {
	const header, typeA = 12, 1
	name, end := "", header
	for ; query[end] != 0; end += 1 + int(query[end]) {
		name += string(query[end+1:][:query[end]]) + "."
	}
	response := append([]byte{query[0], query[1], 0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, query[header:end+5]...)
	if service, ok := strings.CutSuffix(name, "."+k.namespace+".svc.cluster.local."); ok && query[end+2] == typeA {
		if ip := k.serviceIP(service); ip != nil {
			response[7] = 1 // the number of answers
			response = append(append(response, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), ip...)
		}
	}
	return response
}

// pod is the state of a pod and of its only container.
type pod struct {
	name, ip     string
	ContainerID  string
	Ready        bool
	RestartCount int
	LastState    struct {
		Terminated struct {
			Reason   string
			ExitCode int
		}
	}
}

func (p pod) addr() string { return p.ip + ":2551" }

// pods returns the pods of the deployment. A terminating pod doesn't count as ready.
func (k *kubeNode) pods(t *testing.T) (pods []pod) {
	t.Helper()
	var list struct {
		Items []struct {
			Metadata struct{ Name, DeletionTimestamp string }
			Status   struct {
				PodIP             string
				ContainerStatuses [1]pod
			}
		}
	}
	require.NoError(t, k.plane.Do("", http.MethodGet, "/api/v1/namespaces/"+k.namespace+"/pods?labelSelector=app.kubernetes.io/name="+k.deployment, nil, &list))
	for _, item := range list.Items {
		p := item.Status.ContainerStatuses[0]
		p.name, p.ip, p.Ready = item.Metadata.Name, item.Status.PodIP, p.Ready && item.Metadata.DeletionTimestamp == ""
		p.ContainerID = strings.TrimPrefix(p.ContainerID, "containerd://")
		pods = append(pods, p)
	}
	return pods
}

// await waits until the deployment's pods fulfil a condition, and returns them.
func (k *kubeNode) await(t *testing.T, what string, holds func([]pod) bool) (pods []pod) {
	t.Helper()
	drill.Until(t, 4*time.Minute, what, func() error {
		time.Sleep(200 * time.Millisecond) // the API server shares the processors with the pods
		pods = k.pods(t)
		return drill.Unless(holds(pods), fmt.Sprintf("%+v", pods))
	})
	return pods
}

// awaitThree waits until a rollout is complete, and only three ready pods remain.
func (k *kubeNode) awaitThree(t *testing.T) []pod {
	t.Helper()
	k.kubectl(t, "rollout", "status", "--timeout=4m", "deployment/"+k.deployment)
	return k.await(t, "three ready pods", func(p []pod) bool { return len(p) == 3 && p[0].Ready && p[1].Ready && p[2].Ready })
}

// proc returns the folder in /proc of the container's process.
func (p pod) proc(t *testing.T) string {
	t.Helper()
	match := regexp.MustCompile(p.ContainerID + ` +(\d+)`).FindStringSubmatch(ctr(t, "tasks", "list"))
	require.NotNil(t, match, "%s has no process", p.name)
	return "/proc/" + match[1]
}

// memory returns the path of a file of the container's memory cgroup.
func (p pod) memory(t *testing.T, file string) string {
	t.Helper()
	found, _ := filepath.Glob("/sys/fs/cgroup/memory/kubepods/burstable/*/" + p.ContainerID + "/memory." + file)
	require.Len(t, found, 1)
	return found[0]
}

// requireRestricted checks that the kernel enforces the security context and the memory limit.
func (p pod) requireRestricted(t *testing.T, limit int) {
	t.Helper()
	proc := p.proc(t)
	for _, line := range []string{"Uid:\t65532\t", "Gid:\t65532\t", "CapBnd:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2"} {
		require.Contains(t, readFile(t, proc+"/status"), line)
	}
	require.Contains(t, readFile(t, proc+"/mounts"), " / overlay ro,")
	require.Equal(t, fmt.Sprintln(limit), readFile(t, p.memory(t, "limit_in_bytes")))
}
