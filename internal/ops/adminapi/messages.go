package adminapi

// Message is the response that confirms a change. For paths outside /api it is also the body of an
// error response, as in Akka Management.
type Message struct {
	Message string `json:"message"`
}

// Problem is the body of an error response for paths below /api, in the format of RFC 9457.
type Problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
}
