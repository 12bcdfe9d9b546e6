// Package diagnoses asks the stores of a node for the dangerous settings of their databases, logs each new one, and keeps the
// current ones for the doctor.
package diagnoses
