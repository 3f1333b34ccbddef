// Package allocator gets game servers from Stadion's or Agones' allocator service.
//
//	client, err := allocator.NewClient(allocator.Options{URLs: []string{url}, Token: token})
//	server, err := client.Allocate(ctx, allocator.Request{Fleet: "arena", MatchID: matchID})
package allocator

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

const maxTimeout = 24 * time.Hour

const worldWithoutRegion = "stadion: a world without a region uses only the first URL, so a client with another order would split it: " +
	"set Region in the request, or SameCluster if the URLs are replicas of one cluster"

// Options configure a Client. Only URLs is required.
type Options struct {
	// URLs has the allocator's URL, or several in order of preference.
	URLs []string
	// SameCluster says that all URLs are replicas of one cluster. Otherwise, a world without a Region uses only the first.
	SameCluster bool
	// Namespace defaults to "default".
	Namespace string
	// Timeout is the time for a call, not counting its Wait. The default is 10 seconds. A context's deadline can shorten it.
	Timeout time.Duration
	// Token is from `stadion token create`. It needs an https URL, except on loopback.
	Token, TokenFile string
	// CA has the PEM certificates that sign the allocator's certificate. The default is the system's authorities.
	CA, CAFile string
	// CertFile and KeyFile are the client certificate for mTLS, and its key.
	CertFile, KeyFile string
	// AddHeaders is called before each request, with the context of its call. Use it to pass a trace on.
	// It must be safe for concurrent use. The client's own headers replace those with the same name.
	AddHeaders func(ctx context.Context, header http.Header)
}

// Client is safe for concurrent use. Create one and share it, because it holds the connections and remembers which endpoints work.
type Client struct {
	endpoints   []*endpoint
	sameCluster bool
	namespace   string
	timeout     time.Duration
	budget      *retryBudget
	// matchBudget keeps calls for the matches of a dead cluster from using up the retries of allocations.
	matchBudget *retryBudget
	matches     *recentMatches
	warning     *sync.Once
	// closed ends with Close, which calls setClosed.
	closed    context.Context
	setClosed context.CancelFunc
}

// NewClient fails with ErrInvalidRequest for bad options. It does not connect yet.
func NewClient(options Options) (*Client, error) {
	if len(options.URLs) == 0 {
		return nil, invalid("URLs is required")
	}
	if isBareNumber(options.Timeout) || options.Timeout < 0 || options.Timeout > maxTimeout {
		return nil, invalid("Timeout must have a unit, such as 10 * time.Second, and be at most a day: %v", options.Timeout)
	}
	credentials, err := newCredentials(options)
	if err != nil {
		return nil, err
	}
	c := &Client{
		sameCluster: options.SameCluster,
		namespace:   cmp.Or(options.Namespace, "default"),
		timeout:     cmp.Or(options.Timeout, 10*time.Second),
		budget:      &retryBudget{},
		matchBudget: &retryBudget{},
		matches:     &recentMatches{},
		warning:     &sync.Once{},
	}
	c.closed, c.setClosed = context.WithCancel(context.Background())
	for _, each := range options.URLs {
		if err := checkURL(each, options); err != nil {
			return nil, err
		}
		c.endpoints = append(c.endpoints, newEndpoint(each, credentials, options.AddHeaders))
	}
	return c, nil
}

// Allocate gets a game server. Its error is an *Error, or context.Canceled.
// A request that was already sent may still take effect after a cancellation.
func (c *Client) Allocate(ctx context.Context, request Request) (*Allocation, error) {
	p, err := request.plan(c.namespace)
	if err != nil {
		return nil, err
	}
	// Every URL forwards a world to the one cluster of its region.
	endpoints, sameCluster := c.endpoints, c.sameCluster || (p.isWorld && request.Region != "")
	if p.isWorld && !sameCluster && len(endpoints) > 1 {
		endpoints = c.firstEndpoint()
	}
	last := cmp.Or(c.matches.get(p.identity), &placement{key: p.key})
	p.key, endpoints = last.key, preferring(endpoints, func(e *endpoint) bool { return slices.Contains(last.endpoints, e) })
	call := c.newCall(ctx, p, endpoints, sameCluster)
	// The cluster of a server that the players have lost may well be dark.
	if !sameCluster && (last.isUnknown || len(p.replaces) == 0) {
		call.earlier = last.endpoints
	}
	var lastSource *endpoint
	if len(call.earlier) > 0 && !last.isUnknown {
		lastSource = call.earlier[0]
	}
	call.startAtHome(ctx, request, lastSource)
	body, source, err := call.run(ctx)
	if err != nil {
		if trail := call.trail; p.isMatch && !p.isDryRun && len(trail.endpoints) > 0 {
			c.matches.set(p.identity, &trail)
		}
		return nil, err
	}
	if p.isMatch && !p.isDryRun {
		server := &knownServer{body.GameServerName, body.Region, source, len(call.unknown) > 0}
		c.matches.set(p.identity, &placement{endpoints: []*endpoint{source}, key: call.key, server: server})
	}
	allocation := body.toAllocation(source.url)
	allocation.Namespace, allocation.MatchID, allocation.World = cmp.Or(request.Namespace, c.namespace), request.MatchID, request.World
	switch name := allocation.MatchName(); {
	case request.ClaimTimeout <= 0 || request.DryRun:
		allocation.confirm = func(context.Context) error { return nil }
	case name.MatchUID != "" && source.has("matches"):
		// The key may by now belong to a rematch on the same server.
		allocation.confirm = func(ctx context.Context) error { return c.Confirm(ctx, name) }
	default:
		p.key, p.confirms, p.needs, p.replaces, p.wait, p.load = call.key, allocation.Name, []string{"confirm"}, nil, 0, 0
		if !c.sameCluster {
			endpoints = []*endpoint{source}
		}
		allocation.confirm = func(ctx context.Context) error {
			confirmation := c.newCall(ctx, p, endpoints, sameCluster)
			confirmation.budget = c.matchBudget
			_, _, err := confirmation.run(ctx)
			return err
		}
	}
	return allocation, nil
}

// Close closes the connections, and ends the loops of EndedMatches. Other calls in progress finish first.
func (c *Client) Close() {
	if c.setClosed != nil {
		c.setClosed()
	}
	for _, e := range c.endpoints {
		e.transport.close()
	}
}

func (c *Client) newCall(ctx context.Context, p plan, endpoints []*endpoint, sameCluster bool) *call {
	now, wait := time.Now(), min(p.wait, maxTimeout)
	deadline := c.deadline(ctx, wait+maxLoads*min(p.load, maxTimeout))
	call := &call{
		plan: p, budget: c.budget, endpoints: endpoints, sameCluster: sameCluster, open: slices.Clone(endpoints),
		timeout: deadline.Sub(now), deadline: deadline, waitEnd: now.Add(wait),
		errors: map[*endpoint]*Error{}, unknown: map[*endpoint]*Error{}, passed: map[string]int{},
	}
	if len(p.replaces) > 0 {
		call.changeKey(strings.Join(p.replaces, ","))
	}
	return call
}

func (c *Client) deadline(ctx context.Context, extra time.Duration) time.Time {
	deadline := time.Now().Add(min(c.timeout+extra, maxTimeout))
	if given, ok := ctx.Deadline(); ok && given.Before(deadline) {
		return given
	}
	return deadline
}

// firstEndpoint is for a world without a region, to which another cluster would give a second server.
func (c *Client) firstEndpoint() []*endpoint {
	c.warning.Do(func() { slog.Warn(worldWithoutRegion, "url", c.endpoints[0].url) })
	return c.endpoints[:1]
}

// preferring returns a copy with the preferred endpoints first.
func preferring(endpoints []*endpoint, isPreferred func(*endpoint) bool) []*endpoint {
	var first, rest []*endpoint
	for _, e := range endpoints {
		if isPreferred(e) {
			first = append(first, e)
		} else {
			rest = append(rest, e)
		}
	}
	return append(first, rest...)
}

// checkURL quotes no more of a URL than its host, because the rest may hold a secret.
func checkURL(text string, o Options) error {
	u, err := url.Parse(text)
	switch isTLS := strings.HasPrefix(text, "https://"); {
	case err != nil || u.Hostname() == "" || !(isTLS || strings.HasPrefix(text, "http://")):
		return invalid("each URL must be valid, and start with http:// or https://")
	case u.User != nil || strings.ContainsAny(text, "?#"):
		return invalid("the URL of %s must have no user, query or fragment", u.Host)
	case isTLS:
		return nil
	case o.CA+o.CAFile+o.CertFile != "":
		return invalid("certificates need an https URL for %s", u.Host)
	case o.Token+o.TokenFile != "" && u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return invalid("a token needs an https URL for %s, which is not loopback", u.Host)
	}
	return nil
}
