// Package counterv1 contains the code that is generated from counter.proto. The example's README
// explains how to install the generators.
package counterv1

//go:generate protoc -I .. --go_out=paths=source_relative:.. --connect-go_out=paths=source_relative,package_suffix:.. counterv1/counter.proto
