// Package loadgen generates load for the artifactstate service and checks the answers.
//
// Guarantees:
//
//   - Arrivals don't wait for answers (the load is open-loop). The latency of a request
//     counts from its intended arrival, so delays in the service or in the generator show
//     up in the results.
//   - Every answer is compared with a model of its pair. The requests of a pair run one
//     after another, so the model knows the right answer. Only a failed set leaves both
//     values possible. That ends when another set succeeds that began after the failed one
//     could no longer take effect.
//   - A failed request is counted by kind, even if a retry succeeded.
//   - Memory is limited: there are limits for pairs, outstanding requests, intervals and
//     examples of wrong answers.
//
// Duties: the service must refuse a set that reaches it later than Config.LateWithin after
// it was sent. Without such a limit, no checker could tell a delayed write from a wrong
// answer.
package loadgen

// Reading order: config.go, model.go, operation.go, client.go, generator.go,
// recorder.go, result.go, progress.go, report.go.
