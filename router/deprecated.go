package router

// Explore is the former name of [AdaptiveResizer].
//
// Deprecated: Use [AdaptiveResizer].
//
//go:fix inline
type Explore = AdaptiveResizer

// HeadOptions is the former name of [RouterOptions].
//
// Deprecated: Use [RouterOptions].
//
//go:fix inline
type HeadOptions = RouterOptions
