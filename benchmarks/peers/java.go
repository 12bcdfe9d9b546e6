package main

import (
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed pom.xml Workloads.java savina/*.java
var sources embed.FS

// buildPekko fetches Pekko from Maven Central, and compiles its workloads in dir. heap is the size
// of each process's heap, such as "3g".
func buildPekko(java, dir, heap string) (program, error) {
	if err := os.CopyFS(dir, sources); err != nil {
		return program{}, err
	}
	classPath := dir + string(os.PathListSeparator) + filepath.Join(dir, "libs", "*")
	for _, step := range []*exec.Cmd{
		exec.Command("mvn", "--batch-mode", "--quiet", "dependency:copy-dependencies", "-DoutputDirectory=libs"),
		// javac also compiles the files in savina, which it finds through the class path.
		exec.Command("javac", "-parameters", "-proc:none", "-cp", classPath, "Workloads.java"),
	} {
		step.Dir = dir
		if out, err := step.CombinedOutput(); err != nil {
			return program{}, fmt.Errorf("build Pekko's workloads, which needs Maven and a JDK: %s: %w\n%s", step.Args[0], err, out)
		}
	}
	return program{
		name: pekkoName, path: java,
		args: []string{
			"-XX:+UseParallelGC", "-Xms" + heap, "-Xmx" + heap, "-XX:+AlwaysPreTouch", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
			// Keep the compiler threads alive, because the CPU time of an exited thread can't be
			// read.
			"-XX:-UseDynamicNumberOfCompilerThreads",
			"-cp", classPath, "Workloads",
		},
	}, nil
}
