package allocator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

const (
	noServerMessage  = "there is no available GameServer to allocate"
	noPolicyMessage  = "no multi-cluster allocation policy is specified"
	keyReusedMessage = "the match has a server from a different request: repeat that one, set Replaces, or use a world to add players"

	codeAlreadyExists     = 6
	codeResourceExhausted = 8
	codeAborted           = 10
	codeUnimplemented     = 12
	codeInvalid           = 422
)

var kindByReason = map[string]error{
	"NO_SERVER":            ErrNoServer,
	"WORLD_FULL":           ErrNoServer,
	"WORLD_UNAVAILABLE":    ErrNoServer,
	"WORLD_NOT_FOUND":      ErrNoServer,
	"MATCH_FULL":           ErrNoServer,
	"MATCH_UNAVAILABLE":    ErrNoServer,
	"LOAD_TIMEOUT":         ErrNoServer,
	"SERVER_SHARED":        ErrInvalidRequest,
	"MATCH_NOT_FOUND":      ErrMatchNotFound,
	"OVERLOADED":           ErrOverloaded,
	"CONTENTION":           ErrOverloaded,
	"UNAVAILABLE":          ErrUnavailable,
	"INVALID_REQUEST":      ErrInvalidRequest,
	"UNKNOWN_NAMESPACE":    ErrInvalidRequest,
	"UNKNOWN_FLEET":        ErrInvalidRequest,
	"UNKNOWN_REGION":       ErrInvalidRequest,
	"WORLD_IN_OTHER_FLEET": ErrInvalidRequest,
	"BAD_POLICY":           ErrInvalidRequest,
	"KEY_REUSED":           ErrInvalidRequest,
	"KEYS_UNAVAILABLE":     ErrInvalidRequest,
	"OUTCOME_UNKNOWN":      ErrOutcomeUnknown,
	"SERVER_ENDED":         ErrServerEnded,
}

type response struct {
	status     int
	retryAfter string
	features   string
	isJSON     bool
	body       responseBody
}

// responseBody is an allocation, or an error's status.
type responseBody struct {
	GameServerName, Address, NodeName, Region, Source string

	Ports []struct {
		Name string
		Port int
	}
	Addresses []Address
	Metadata  struct{ Labels, Annotations map[string]string }
	Counters  map[string]Counter
	Lists     map[string]struct {
		Values   []string
		Count    int
		Capacity json.Number
	}
	Replayed, Ended, Loaded bool

	// These are from the match service.
	State, Fleet, MatchID, World, MatchUID string
	StartedAt, EndedAt, EndReason, EndedBy string
	Labels, Annotations                    map[string]string
	Shared, Draining                       bool
	Result                                 EndResult
	Matches, Servers                       []responseBody
	NextPageToken, Nonce                   string
	Generation                             int
	Unreachable, MatchIDLabels             []string
	Outcome                                Outcome
	EndCause, StopFailure                  string
	StopResult                             StopResult
	StopExitCode                           int
	EndedAtExact                           bool
	Times                                  MatchTimes
	StoppedAt                              string
	// check is set for the response to a check, whose field "ended" is a list.
	check *checkBody

	Code    int
	Message string
	Details []struct {
		Domain, Reason string
		Metadata       struct{ Cluster, Message, Parameters, State string }
	}
}

// toError gives the error for any response that has no server.
func (r *response) toError(endpoint string) *Error {
	e := &Error{Endpoint: endpoint, Message: r.body.Message}
	// An allocator can be set to report "no server" with any status, or as an empty result.
	if e.Message == "" && r.status == 200 && r.isJSON {
		e.Message = noServerMessage
	} else if e.Message == "" {
		e.Message = fmt.Sprintf("unexpected response: HTTP %d", r.status)
	}
	if seconds, err := strconv.ParseUint(r.retryAfter, 10, 32); err == nil {
		e.RetryAfter = time.Duration(seconds) * time.Second
	}
	e.Kind = errorKind(r.status, r.body.Code, e.Message)
	for _, info := range r.body.Details {
		if info.Domain == "stadion.dev" {
			if info.Reason == "KEY_REUSED" {
				e.Message = keyReusedMessage
			}
			e.Kind, e.Message = cmp.Or(kindByReason[info.Reason], e.Kind), cmp.Or(info.Metadata.Message, e.Message)
			e.Reason, e.Cluster, e.parameters = info.Reason, info.Metadata.Cluster, info.Metadata.Parameters
			e.isLoading = info.Reason == "MATCH_UNAVAILABLE" && info.Metadata.State == "Loading"
			break
		}
	}
	if e.Cluster != "" && r.body.Message == noServerMessage {
		// The cluster that the key is pinned to has responded, and has no server for it.
		// With UNAVAILABLE, it is a silent one that may have the match. The call reports that once its wait is over.
		e.Kind = ErrNoServer
		if e.Reason != "UNAVAILABLE" {
			e.Reason = "NO_SERVER"
		}
	}
	return e
}

// errorKind is for Agones and proxies, which give no reason.
func errorKind(status, code int, message string) error {
	switch {
	case message == noPolicyMessage:
		return ErrInvalidRequest
	case message == noServerMessage, code == codeResourceExhausted && status == 429:
		return ErrNoServer
	case code == codeAborted, status == 429, status == 503 && strings.HasPrefix(message, "too many "):
		return ErrOverloaded
	case status == 401, status == 403:
		return ErrNotAuthorized
	case code == codeInvalid, code == codeAlreadyExists, code == codeUnimplemented,
		status >= 300 && status < 500 && status != 408 && status != 499:
		return ErrInvalidRequest
	}
	return ErrOutcomeUnknown
}

func (b *responseBody) toAllocation(endpoint string) *Allocation {
	a := &Allocation{
		Name: b.GameServerName, Address: b.Address, Ports: map[string]int{}, Addresses: b.Addresses,
		NodeName: b.NodeName, Region: b.Region, Source: b.Source, Endpoint: endpoint, Replayed: b.Replayed,
		Labels: b.Metadata.Labels, Annotations: b.Metadata.Annotations, Counters: b.Counters,
		Lists: map[string]List{}, Loaded: b.Loaded, Fleet: b.Metadata.Labels[fleetLabel], MatchUID: b.Metadata.Annotations["stadion.dev/match-id"],
	}
	for name, list := range b.Lists {
		capacity, _ := list.Capacity.Int64()
		a.Lists[name] = List{list.Values, capacity}
	}
	for _, port := range b.Ports {
		a.Ports[port.Name] = port.Port
	}
	if len(b.Ports) > 0 {
		a.Port = b.Ports[0].Port
	}
	if a.Address != "" {
		a.HostPort = net.JoinHostPort(a.Address, strconv.Itoa(a.Port))
	}
	return a
}
