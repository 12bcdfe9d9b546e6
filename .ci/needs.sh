# shellcheck shell=bash disable=SC2154 # .ci/run sets scratch and may_install
# The functions with which the sections of .ci/run install the programs that they need.

kubernetes_version=1.34

# tool MODULE PATH VERSION installs a program unless this version is there, and
# prints where it is.
tool() {
	local bin
	bin="$(go env GOPATH)/bin"
	if ! go version -m "$bin/${2##*/}" 2>/dev/null | grep -q "$1[[:space:]]$3[[:space:]]"; then
		GOBIN="$bin" GOFLAGS="$TROUPE_BUILD_FLAGS" go install "$1/$2@$3"
	fi
	echo "$bin/${2##*/}"
}

# packages NAME... installs packages on a CI machine (CI=true) with Debian or Ubuntu.
# Elsewhere it installs nothing and fails.
packages() {
	local as=()
	if [ "$may_install" != true ] || ! command -v apt-get >/dev/null; then return 1; fi
	if [ "$(id -u)" != 0 ]; then as=(sudo -n); fi
	# Concurrent sections take turns.
	flock "$scratch/apt" "${as[@]}" apt-get -qq update
	flock "$scratch/apt" "${as[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends "$@" >/dev/null
}

need_c_compiler() {
	if command -v "$(go env CC)" >/dev/null || packages gcc libc6-dev; then return; fi
	echo "the race detector needs a C compiler: install gcc (or clang and set CC)" >&2
	return 1
}

need_race() {
	need_c_compiler
	need_postgres
	need_etcd
	need_tmux
}

need_make() {
	if command -v make >/dev/null || packages make; then return; fi
	echo "no make in PATH: install it" >&2
	return 1
}

# The runbook of persistence/sqlite uses SQLite's shell.
need_sqlite() { command -v sqlite3 >/dev/null || packages sqlite3 || true; }

# The tests of persistence/postgres start a server of their own. Where there is none, they fail and say what to install.
need_postgres() {
	need_sqlite
	if compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || command -v initdb >/dev/null; then
		if command -v pgbouncer >/dev/null; then return; fi
	fi
	packages postgresql pgbouncer || true
}

# The tests of the dashboard need a browser, in the same way.
need_chromium() {
	local name
	for name in chromium chromium-browser google-chrome headless-shell; do
		if command -v "$name" >/dev/null; then return; fi
	done
	packages chromium || true
}

# The tests of leases and discovery in etcd need etcd, in the same way.
need_etcd() { command -v etcd >/dev/null || packages etcd-server || true; }

# conda_forge FOLDER NAME... installs programs that Debian doesn't have.
conda_forge() {
	local dir=$1 installer
	shift
	if ! installer="$(command -v micromamba || command -v conda)"; then
		echo "installing $* needs micromamba or conda in PATH" >&2
		return 1
	fi
	"$installer" create -q -y -p "$dir" -c conda-forge --override-channels "$@"
}

# The tests of what Troupe has for Kubernetes need its programs. TROUPE_KUBERNETES is their folder.
need_kubernetes() {
	if [ -n "${TROUPE_KUBERNETES:-}" ] || command -v kube-apiserver >/dev/null; then return; fi
	local dir=${XDG_CACHE_HOME:-$HOME/.cache}/troupe/kubernetes-$kubernetes_version
	if [ ! -x "$dir/bin/kube-apiserver" ]; then
		conda_forge "$dir" "kubernetes-server=$kubernetes_version" "kubernetes-client=$kubernetes_version" etcd
	fi
	export TROUPE_KUBERNETES=$dir/bin
}

# The test of the store on S3 needs SeaweedFS.
need_seaweedfs() {
	if command -v weed >/dev/null; then return; fi
	local dir=${XDG_CACHE_HOME:-$HOME/.cache}/troupe/seaweedfs
	if [ ! -x "$dir/bin/weed" ]; then conda_forge "$dir" seaweedfs; fi
	export PATH="$PATH:$dir/bin"
}

# The test of dashboards and alerts needs Prometheus.
need_prometheus() {
	if command -v prometheus >/dev/null || packages prometheus; then return; fi
	echo "the test of dashboards and alerts needs Prometheus: install it, for example Debian's package prometheus" >&2
	return 1
}

# The real servers of Kafka and Cassandra need Java, and Maven to fetch them. Cassandra runs only on Java 17.
need_java() {
	command -v mvn >/dev/null || packages maven || true
	compgen -G '/usr/lib/jvm/*17*/bin/java' >/dev/null || packages openjdk-17-jre-headless || true
}

# The tests of troupe top need tmux.
need_tmux() { command -v tmux >/dev/null || packages tmux || true; }

# .ci/windows needs Wine, MinGW's linker, a terminal and an HTTP client.
need_wine() {
	if hash wine x86_64-w64-mingw32-ld tmux curl 2>/dev/null || packages wine wine64 binutils-mingw-w64-x86-64 tmux curl; then return; fi
	echo "the tests for Windows need Wine: sudo apt-get install wine wine64 binutils-mingw-w64-x86-64 tmux curl" >&2
	return 1
}

need_qemu() {
	if command -v qemu-aarch64 >/dev/null || packages qemu-user; then return; fi
	echo "the tests for arm64 need QEMU: sudo apt-get install qemu-user" >&2
	return 1
}

# The tests of deploy/ need Podman, Compose and Nomad.
need_containers() {
	local dir="${XDG_CACHE_HOME:-$HOME/.cache}/troupe/deploy"
	if [ ! -x "$dir/bin/podman" ]; then
		conda_forge "$dir" podman netavark aardvark-dns docker-compose nomad
	fi
	export PATH="$PATH:$dir/bin"
	{ command -v nft && command -v ip && command -v systemd-analyze; } >/dev/null || packages nftables iproute2 systemd || true
}

# A kubelet needs containerd and the CNI plug-ins. Debian's packages are only unpacked, because
# installing them would start a service, and could remove Docker's containerd. runc comes with Podman.
need_containerd() {
	local dir="${XDG_CACHE_HOME:-$HOME/.cache}/troupe/containerd" name
	if [ ! -x "$dir/usr/lib/cni/bridge" ]; then
		packages || true # without names, it only updates apt's lists
		mkdir -p "$dir"
		for name in containerd containernetworking-plugins; do
			(cd "$scratch" && apt-get -qq download "$name" && dpkg-deb --extract "$name"_*.deb "$dir")
		done
	fi
	export PATH="$dir/usr/bin:$PATH" CNI_PATH="$dir/usr/lib/cni"
}

# can_run_containers starts a container that has only one program and limits of its own. Some
# machines don't allow that, even root.
can_run_containers() {
	local dir ok=0
	dir="$(mktemp -d)"
	mkdir "$dir/image"
	printf 'package main\n\nfunc main() {}\n' >"$dir/ok.go"
	CGO_ENABLED=0 go build -o "$dir/image/ok" "$dir/ok.go"
	podman --root "$dir/root" --runroot "$dir/run" run --rm --network none --cpus 0.5 --memory 64m --rootfs "$dir/image" /ok || ok=$?
	rm -rf "$dir" || true
	return "$ok"
}
