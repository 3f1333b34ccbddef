package allocator

// The allocator decides which server a match has, so a new idempotency key only tells it to leave a cluster.
// All other changes are for Agones, where the client has to replace a server.

import (
	"fmt"
	"slices"
	"strings"
)

// readyOnly ends a key that is sent with only the selectors for Ready servers, so that a repeat with that key is the same request.
const readyOnly = "-ready"

func (c *call) isReadyOnly() bool {
	return c.readySelectors != nil && strings.HasSuffix(c.key, readyOnly)
}

// changeKey depends only on what the key avoids, so a repeat of the call finds the same replacement.
func (c *call) changeKey(avoided string) {
	c.key = digest(fmt.Sprintf("%s\n%s\n%d", c.identity, avoided, c.passed[avoided]))
	c.passed[avoided]++
}

// passServer follows a response with an ended or lost server. It returns false if no key can avoid it.
func (c *call) passServer(name string) bool {
	switch {
	case !slices.Contains(c.replaces, name):
		c.changeKey(name)
	case c.readySelectors != nil && !c.isReadyOnly():
		c.key += readyOnly
	default:
		return false
	}
	return true
}
