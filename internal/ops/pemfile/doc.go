// Package pemfile reads the PEM files of certificates, keys and authorities, which may be replaced
// while a node runs. It detects a file that is only partly written, so that a node can keep using
// the previous content.
package pemfile
