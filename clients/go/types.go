package allocator

import (
	"context"
	"time"
)

// Request needs Fleet, Selectors or both.
type Request struct {
	// Fleet limits every selector to this fleet.
	Fleet string
	// Selectors are tried in order. The default is any Ready server of the fleet.
	Selectors []Selector
	// Namespace defaults to the client's.
	Namespace string
	// MatchID is any text, unique to the match. While it runs, a repeat of the call gets the same server, and a different request is refused.
	MatchID string
	// Replaces names a server that the players have lost. It is never the result, even if Stadion has not noticed its crash yet.
	Replaces string
	// AlsoReplaces names the servers that they lost before that one.
	AlsoReplaces []string
	// Backfill prefers a running server that has room for the Seats.
	Backfill bool
	// Load makes the call return once the game has set the annotation "loaded". A server that takes longer is ended, and another is tried.
	Load time.Duration
	// Parameters has the values for the launch parameters that the fleet's template declares.
	Parameters map[string]string
	// World sends every request with this name to the same server, for as long as it runs.
	World string
	Seats *Seats
	// Region uses only this region's multi-cluster policies. With it, a world has the same server through any URL.
	Region string
	// Wait is how long to wait if no server is available. It is shortened to fit the deadline.
	Wait time.Duration
	// ClaimTimeout shuts the server down unless the game or Confirm confirms the match within this time.
	ClaimTimeout time.Duration
	// MultiCluster uses the namespace's multi-cluster policies. Region, Latencies and PolicySelector imply it.
	MultiCluster   bool
	PolicySelector *LabelSelector
	Latencies      []Latency
	MaxLatency     time.Duration
	Labels         map[string]string
	Annotations    map[string]string
	Counters       map[string]CounterAction
	Lists          map[string]ListAction
	// Scheduling is "Packed", the default, or "Distributed".
	Scheduling string
	Priorities []Priority
	// DryRun returns the server that the call would get, and allocates nothing.
	DryRun bool
}

// Seats are places in a list, for the whole party or not at all. A seat is freed unless the game confirms it in time.
type Seats struct {
	Players []string
	// List defaults to "players".
	List string
	// Hold defaults to 30 seconds.
	Hold time.Duration
}

// Latency is a player's round-trip time to a region. A negative RTT, or a minute or more, is a failed ping.
type Latency struct {
	Player string
	Region string
	RTT    time.Duration
}

// State is the state that a Selector requires.
type State string

// The states of servers that can be allocated.
const (
	Ready     State = "Ready"
	Allocated State = "Allocated"
)

// Selector matches the servers that meet all its conditions.
type Selector struct {
	MatchLabels      map[string]string `json:"matchLabels,omitempty"`
	MatchExpressions []Expression      `json:"matchExpressions,omitempty"`
	// State defaults to Ready.
	State    State                      `json:"gameServerState,omitempty"`
	Counters map[string]CounterSelector `json:"counters,omitempty"`
	Lists    map[string]ListSelector    `json:"lists,omitempty"`
}

// LabelSelector selects multi-cluster policies.
type LabelSelector struct {
	MatchLabels      map[string]string `json:"matchLabels,omitempty"`
	MatchExpressions []Expression      `json:"matchExpressions,omitempty"`
}

// Expression is a condition on a label. Operator is "In", "NotIn", "Exists" or "DoesNotExist".
type Expression struct {
	Key      string   `json:"key"`
	Operator string   `json:"operator"`
	Values   []string `json:"values,omitempty"`
}

// CounterSelector bounds a counter. A maximum of 0 means no limit.
type CounterSelector struct {
	MinCount     int64 `json:"minCount,omitempty"`
	MaxCount     int64 `json:"maxCount,omitempty"`
	MinAvailable int64 `json:"minAvailable,omitempty"`
	MaxAvailable int64 `json:"maxAvailable,omitempty"`
}

// ListSelector bounds a list. A maximum of 0 means no limit.
type ListSelector struct {
	ContainsValue string `json:"containsValue,omitempty"`
	MinAvailable  int64  `json:"minAvailable,omitempty"`
	MaxAvailable  int64  `json:"maxAvailable,omitempty"`
}

// CounterAction changes a counter of the allocated server. Action is "Increment" or "Decrement".
type CounterAction struct {
	Action   string `json:"action,omitempty"`
	Amount   int64  `json:"amount,omitempty,string"`
	Capacity *int64 `json:"capacity,omitempty,string"`
}

// ListAction changes a list of the allocated server.
type ListAction struct {
	AddValues    []string `json:"addValues,omitempty"`
	DeleteValues []string `json:"deleteValues,omitempty"`
	Capacity     *int64   `json:"capacity,omitempty"`
}

// Priority orders the matching servers. Type is "Counter" or "List", and Order is "Ascending" or "Descending".
type Priority struct {
	Type  string `json:"type"`
	Key   string `json:"key"`
	Order string `json:"order,omitempty"`
}

// Allocation is an allocated game server.
type Allocation struct {
	// Name is the GameServer's name.
	Name    string
	Address string
	// Port is the first port, or 0 if the server has none.
	Port int
	// HostPort is "address:port", with brackets around an IPv6 address.
	HostPort  string
	Ports     map[string]int
	Addresses []Address
	NodeName  string
	// Region is the one that a multi-cluster request chose.
	Region string
	// Source is "local", or the address of the other cluster that has the server.
	Source string
	// Endpoint is the URL that returned this result.
	Endpoint    string
	Labels      map[string]string
	Annotations map[string]string
	Counters    map[string]Counter
	Lists       map[string]List
	// Replayed is true if an earlier request made the allocation.
	Replayed bool
	// Loaded is true if the request had Load, and the game has loaded.
	Loaded bool
	// These name the match. MatchUID is never the same for two matches.
	Namespace, Fleet, MatchID, World, MatchUID string

	confirm func(context.Context) error
}

// Confirm confirms the claim, or fails with ErrServerEnded. Without a ClaimTimeout, there is nothing to confirm.
// For an Allocation that was stored, use Client.Confirm.
func (a *Allocation) Confirm(ctx context.Context) error {
	if a.confirm == nil {
		return invalid("a stored Allocation has no client: pass its MatchName() to Client.Confirm")
	}
	return a.confirm(ctx)
}

// Address is one of the addresses of a server's node.
type Address struct {
	Type    string `json:"type"`
	Address string `json:"address"`
}

// Counter is a counter's value after the allocation.
type Counter struct {
	Count    int64 `json:"count,string"`
	Capacity int64 `json:"capacity,string"`
}

// List is a list's content after the allocation.
type List struct {
	Values   []string `json:"values"`
	Capacity int64    `json:"capacity,string"`
}
