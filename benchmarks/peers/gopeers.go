package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// These are the names of the other runtimes for Go.
const (
	protoActorName = "Proto.Actor"
	hollywoodName  = "Hollywood"
)

// goPeers lists the other runtimes for Go, in the order of the table's columns.
var goPeers = []string{protoActorName, hollywoodName}

// These are the runtimes for Go with their settings, as "runtime, variant". The doc comments of the
// programs in the folders protoactor and hollywood explain the variants.
const (
	protoDefault     = protoActorName + ", default"
	protoLockFree    = protoActorName + ", lock-free"
	protoBounded     = protoActorName + ", bounded"
	hollywoodDefault = hollywoodName + ", default"
	hollywoodSmall   = hollywoodName + ", small"
	hollywoodLarge   = hollywoodName + ", large"
)

// splitVariant returns the two parts of a name such as [protoDefault].
func splitVariant(name string) (runtime, variant string) {
	runtime, variant, _ = strings.Cut(name, ", ")
	return runtime, variant
}

// goEnv is the extra environment of each Go program. The limit equals the size of Pekko's heap.
var goEnv = []string{"GOMEMLIMIT=3GiB"}

// buildGoPeer compiles the program for a name such as [protoDefault] into dir. Each runtime has its
// own program, because their Protocol Buffers have conflicting names.
func buildGoPeer(name, dir string) (program, error) {
	runtime, variant := splitVariant(name)
	folder := map[string]string{protoActorName: "protoactor", hollywoodName: "hollywood"}[runtime]
	path := filepath.Join(dir, folder)
	if out, err := exec.Command("go", "build", "-o", path, "github.com/troupe-go/troupe/benchmarks/peers/"+folder).CombinedOutput(); err != nil {
		return program{}, fmt.Errorf("build the workloads of %s, which works only in a clone of the repository: %w\n%s", runtime, err, out)
	}
	return program{name: name, path: path, args: []string{variant}, env: goEnv}, nil
}
