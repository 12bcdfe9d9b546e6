package jvm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/troupe-go/troupe/internal/testing/servertest"
)

// ErrNotInstalled is wrapped by the error of [Install] if Java or Maven is missing.
var ErrNotInstalled = errors.New("this server needs Java 17 and Maven (Debian: apt-get install openjdk-17-jre-headless maven)")

// Artifact names a library in Maven's repositories.
type Artifact struct{ Group, Name, Version string }

// Versions is the range of Java releases on which a server runs. If Newest is 0, there is no upper limit.
type Versions struct{ Oldest, Newest int }

// Installation holds the paths that are needed to run a downloaded Java server.
type Installation struct {
	Java string // path of the java executable
	Libs string // the folder of the server's libraries
}

// Install finds Java, and on the first call fetches the artifacts and their dependencies.
// The name, which must include the server's version, identifies the folder in the cache.
func Install(name string, runsOn Versions, artifacts ...Artifact) (Installation, error) {
	java, err := findJava(runsOn)
	if err != nil {
		return Installation{}, err
	}
	libs, err := fetch(name, artifacts)
	return Installation{Java: java, Libs: libs}, err
}

// Require fails the test if err is not nil. If the cause is [ErrNotInstalled], it skips the test
// instead, unless the environment has CI=true.
func Require(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, ErrNotInstalled) {
		servertest.Missing(t, "Java 17 or Maven", servertest.Debian("openjdk-17-jre-headless maven"))
	}
	if err != nil {
		t.Fatal(err)
	}
}

// pom returns a Maven project that depends on the artifacts.
func pom(artifacts []Artifact) []byte {
	text := []byte("<project><modelVersion>4.0.0</modelVersion><groupId>troupe</groupId><artifactId>server</artifactId><version>1</version><dependencies>\n")
	for _, a := range artifacts {
		text = fmt.Appendf(text, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>\n", a.Group, a.Name, a.Version)
	}
	return append(text, "</dependencies></project>\n"...)
}

// findJava returns the first java executable with one of the given versions. It tries the one in
// PATH, and then those that Linux distributions install.
func findJava(want Versions) (string, error) {
	installed, _ := filepath.Glob("/usr/lib/jvm/*/bin/java") // the pattern is valid
	for _, name := range append([]string{"java"}, installed...) {
		out, _ := exec.Command(name, "-version").CombinedOutput() // a missing program prints no version
		m := regexp.MustCompile(`version "(\d+)`).FindSubmatch(out)
		if m == nil {
			continue
		}
		major, _ := strconv.Atoi(string(m[1]))
		if major >= want.Oldest && (want.Newest == 0 || major <= want.Newest) {
			return exec.LookPath(name)
		}
	}
	return "", fmt.Errorf("no suitable java in PATH or /usr/lib/jvm: %w", ErrNotInstalled)
}

// fetch returns the folder of a server's libraries, which Maven fills on the first call.
func fetch(name string, artifacts []Artifact) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "troupe", name)
	libs := filepath.Join(dir, "libs")
	if _, err := os.Stat(libs); err == nil {
		return libs, nil
	}
	mvn, err := exec.LookPath("mvn")
	if err != nil {
		return "", fmt.Errorf("no mvn in PATH: %w", ErrNotInstalled)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(dir, "fetch")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	if err := os.WriteFile(filepath.Join(work, "pom.xml"), pom(artifacts), 0o644); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, mvn, "--batch-mode", "--quiet",
		"org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies", "-DoutputDirectory=libs")
	cmd.Dir = work
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetch %s with Maven: %w\n%s", name, err, out)
	}
	// The rename is atomic, so no process sees an incomplete folder. It fails if a concurrent
	// installation finished first, which is fine as long as the folder exists.
	err = os.Rename(filepath.Join(work, "libs"), libs)
	if _, missing := os.Stat(libs); missing != nil {
		return "", errors.Join(err, missing)
	}
	return libs, nil
}
