// Package prometheustest reads the page /metrics of package management with the parser of the
// Prometheus server. It is a separate module, so that users don't download Prometheus.
//
// Unlike the other modules for tests, this one isn't in go.work. Prometheus requires more than 200
// modules, and in the workspace those requirements would raise the versions with which Troupe's
// other modules are tested. Run the tests with the script .ci/prometheus.
package prometheustest
