// Package slogbridge makes a log/slog logger that writes to a zerolog logger, or to another [Sink].
//
// Attributes keep their order, groups become nested objects, and a level becomes the zerolog level
// at or below it. The bridge adds no time, so the log of a simulation stays deterministic.
package slogbridge
