package router

// Deprecated: Renamed to [AdaptiveResizer].
//
//go:fix inline
type Explore = AdaptiveResizer

// Deprecated: Renamed to [RouterOptions].
//
//go:fix inline
type HeadOptions = RouterOptions
