// Package diagnoses periodically asks a node's stores whether their databases have dangerous
// settings. It logs each new finding, and keeps the current findings for the doctor.
package diagnoses
