package platform

// Limit sets how many bytes an answer may have.
func (c *Client) Limit(bytes int64) { c.maxAnswer = bytes }
