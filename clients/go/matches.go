package allocator

import (
	"cmp"
	"context"
	"time"
)

// MatchName needs MatchID, World, or Name with MatchUID. Fleet is required if several fleets use the ID.
type MatchName struct {
	MatchID, Fleet, World, Region, Namespace, Name, MatchUID string
	// Endpoint is the URL to ask first, if it is one of the client's.
	Endpoint string
}

// MatchName names this match and no other, also after the Allocation was stored.
func (a *Allocation) MatchName() MatchName {
	return MatchName{a.MatchID, a.Fleet, a.World, a.Region, a.Namespace, a.Name, a.MatchUID, a.Endpoint}
}

// MatchName names this match and no other.
func (m *Match) MatchName() MatchName {
	return MatchName{m.MatchID, m.Fleet, m.World, m.Region, m.Namespace, m.Name, m.MatchUID, m.Endpoint}
}

// Match has the fields of an Allocation, but an address and ports only while it runs.
type Match struct {
	// State is "Loading", "Running" or "Ended".
	State                                                              string
	MatchID, Fleet, World, Region, Namespace, Name, MatchUID, Endpoint string
	Address, HostPort, NodeName                                        string
	Port                                                               int
	Ports                                                              map[string]int
	Addresses                                                          []Address
	Labels, Annotations                                                map[string]string
	Counters                                                           map[string]Counter
	Lists                                                              map[string]MatchList
	// Shared says that the server hosts several matches, and Draining that the game was asked to finish.
	Shared, Draining   bool
	StartedAt, EndedAt time.Time
	EndReason, EndedBy string
	// Outcome is empty unless the match has ended.
	Outcome Outcome
	// EndCause is like EndReason, but finer, such as "Crashed".
	EndCause string
	// MatchIDLabels has the value of the label "match" for each ID that the server remembers.
	MatchIDLabels []string
	// StopResult is empty until the match has an outcome.
	StopResult StopResult
	// StopFailure is "Crashed" or "Killed", with StopFailed.
	StopFailure string
	// StopExitCode is the run's exit code, with StopFailed or StopUnknown, if it was seen.
	StopExitCode int
	// EndedAtExact is false if EndedAt is only when the end was noticed.
	EndedAtExact bool
	Times        MatchTimes
	// StoppedAt is when the game exited. It is zero if that is not known.
	StoppedAt time.Time
}

// MatchTimes says how long a match took to start. A nil field is not known.
type MatchTimes struct {
	// WaitMs runs from the start of the call to the allocation, which is StartedAt.
	WaitMs *int `json:"waitMs,omitempty"`
	// WaitInexact says that the call may have begun earlier.
	WaitInexact bool `json:"waitInexact,omitempty"`
	// LoadMs runs from the allocation until the game had loaded.
	LoadMs *int `json:"loadMs,omitempty"`
	// ConfirmMs runs from the allocation to the confirmation.
	ConfirmMs *int `json:"confirmMs,omitempty"`
	// TraceID is the W3C trace ID of the call, if it had one.
	TraceID string `json:"traceId,omitempty"`
}

// MatchList is a list of a match's server.
type MatchList struct {
	Values   []string `json:"values"`
	Count    int      `json:"count"`
	Capacity int64    `json:"capacity"`
}

// MatchFilter selects matches. A match must have all the Labels.
type MatchFilter struct {
	Namespace string            `json:"namespace"`
	Fleet     string            `json:"fleet"`
	Region    string            `json:"region"`
	Labels    map[string]string `json:"labels,omitempty"`
	// IncludeValues adds the values of lists. They are left out by default, because seats are join tickets.
	IncludeValues bool `json:"includeValues"`
	PageSize      int  `json:"pageSize"`
	// FreeSeats selects the matches that can take this many more players in List, which defaults to "players".
	FreeSeats int    `json:"freeSeats,omitempty"`
	List      string `json:"list,omitempty"`
}

// EndResult says what EndMatch found.
type EndResult string

// The results of EndMatch.
const (
	Ended        EndResult = "Ended"
	AlreadyEnded EndResult = "AlreadyEnded"
	NotFound     EndResult = "NotFound"
)

// Confirm stops a match's claim timeout, from any process. It fails with ErrServerEnded or ErrMatchNotFound if it is too late.
func (c *Client) Confirm(ctx context.Context, match MatchName) error {
	_, err := c.askAbout(ctx, "confirm", match)
	return err
}

// GetMatch says where a match runs, or how it ended. It fails with ErrMatchNotFound, and needs the permission "read".
func (c *Client) GetMatch(ctx context.Context, match MatchName) (*Match, error) {
	a, err := c.askAbout(ctx, "get", match)
	if err != nil {
		return nil, err
	}
	return a.toMatch(cmp.Or(match.Namespace, c.namespace), a.source.url), nil
}

// EndMatch shuts a match's server down, unless it hosts other matches too. It needs the permission "end".
func (c *Client) EndMatch(ctx context.Context, match MatchName) (EndResult, error) {
	a, err := c.askAbout(ctx, "end", match)
	if err != nil {
		return "", err
	}
	return a.Result, nil
}

// ListMatches returns the matches that have not ended. If a cluster fails, it returns those of the others with the error.
// It needs the permission "read".
func (c *Client) ListMatches(ctx context.Context, filter MatchFilter) (matches []*Match, failure error) {
	filter.Namespace = cmp.Or(filter.Namespace, c.namespace)
	// Clusters with policies also list each other's matches.
	seen := map[string]bool{}
	for _, endpoints := range c.clusters() {
		for token, hasMore := "", true; hasMore; hasMore = token != "" {
			pages, err := c.ask(ctx, c.listQuestion(filter, token, endpoints))
			if err != nil {
				failure = cmp.Or(failure, err)
				break
			}
			page := pages[0]
			if missing := page.Unreachable; len(missing) > 0 && failure == nil {
				message := "the list lacks the matches of cluster " + missing[0]
				failure = &Error{Kind: ErrUnavailable, Reason: "UNAVAILABLE", Message: message, Endpoint: page.source.url, Cluster: missing[0]}
			}
			for _, each := range page.Matches {
				if !seen[each.MatchUID] {
					seen[each.MatchUID] = true
					matches = append(matches, each.toMatch(filter.Namespace, page.source.url))
				}
			}
			token = page.NextPageToken
		}
	}
	return matches, failure
}

func (c *Client) askAbout(ctx context.Context, method string, m MatchName) (*answer, error) {
	q, fields, own, err := c.questionAbout(method, m)
	if err != nil {
		return nil, err
	}
	return c.askForMatch(ctx, q, fields, own)
}

// questionAbout also returns the fields of the request, and the server that this client got for the ID, or nil.
func (c *Client) questionAbout(method string, m MatchName) (q question, fields map[string]any, own *knownServer, err error) {
	// Without it, the request would also name the world's next session on that server.
	if m.MatchUID == "" && m.Name != "" && m.Endpoint != "" && m.World != "" {
		return q, nil, nil, invalid("the result has no MatchUID: a client in another language may have stored it")
	}
	q = question{method: method, endpoints: c.endpoints, isExact: m.MatchUID != ""}
	q.sameCluster = c.sameCluster || (m.World != "" && m.Region != "")
	if asksAll := !q.sameCluster && !q.isExact && len(c.endpoints) > 1; asksAll && m.World != "" {
		q.endpoints = c.firstEndpoint()
	} else if asksAll && method == "end" && m.MatchID != "" && m.Fleet == "" {
		return q, nil, nil, invalid("with several clusters, ending a match by its ID needs its Fleet")
	}
	q.endpoints = preferring(q.endpoints, func(e *endpoint) bool { return e.url == m.Endpoint })
	q.isExact = q.isExact || m.Name != ""
	fields = map[string]any{
		"namespace": cmp.Or(m.Namespace, c.namespace), "fleet": m.Fleet, "matchId": m.MatchID, "world": m.World,
		"region": m.Region, "gameServerName": m.Name, "matchUid": m.MatchUID,
	}
	last := c.matches.get(identityOf(cmp.Or(m.Namespace, c.namespace), m.Fleet, m.MatchID))
	if last != nil && !q.isExact && m.World == "" && m.Region == "" {
		own = last.server
	}
	return q, fields, own, nil
}

// parseTime returns the zero time for empty text.
func parseTime(text string) time.Time {
	parsed, _ := time.Parse(time.RFC3339, text)
	return parsed
}

func (b *responseBody) toMatch(namespace, endpoint string) *Match {
	a := b.toAllocation(endpoint)
	m := &Match{
		State: b.State, MatchID: b.MatchID, Fleet: b.Fleet, World: b.World, Region: b.Region, Namespace: namespace,
		Name: a.Name, MatchUID: b.MatchUID, Endpoint: endpoint, Address: a.Address, HostPort: a.HostPort, NodeName: a.NodeName,
		Port: a.Port, Ports: a.Ports, Addresses: a.Addresses, Labels: b.Labels, Annotations: b.Annotations, Counters: b.Counters,
		Lists: map[string]MatchList{}, Shared: b.Shared, Draining: b.Draining,
		StartedAt: parseTime(b.StartedAt), EndedAt: parseTime(b.EndedAt), EndReason: b.EndReason, EndedBy: b.EndedBy,
	}
	m.Outcome, m.EndCause, m.MatchIDLabels = b.Outcome, cmp.Or(b.EndCause, b.EndReason), b.MatchIDLabels
	m.StopResult, m.StopFailure, m.StopExitCode, m.EndedAtExact = b.StopResult, b.StopFailure, b.StopExitCode, b.EndedAtExact
	m.Times, m.StoppedAt = b.Times, parseTime(b.StoppedAt)
	for name, list := range b.Lists {
		m.Lists[name] = MatchList{list.Values, list.Count, a.Lists[name].Capacity}
	}
	return m
}
