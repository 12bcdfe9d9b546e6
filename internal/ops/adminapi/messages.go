package adminapi

// Message confirms a change. Outside /api it is also the body of an error, as in Akka Management.
type Message struct {
	Message string `json:"message"`
}

// Problem is the body of an error below /api, as in RFC 9457.
type Problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Detail string `json:"detail"`
}
