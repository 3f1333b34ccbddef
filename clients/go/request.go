package allocator

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	fleetLabel  = "agones.dev/fleet"
	regionLabel = "topology.kubernetes.io/region"
	matchLabel  = "match"
	nameLabel   = "agones.dev/sdk-name"
	// The allocator reads unreachable as a failed ping.
	unreachable = time.Minute
)

var labelValue = regexp.MustCompile(`^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$`)

// plan is what a call sends, apart from its key and its wait.
type plan struct {
	// body is encoded, so that retries and the confirmation do not see later changes by the caller.
	body map[string]json.RawMessage
	// identity is the source of every key of the call.
	identity string
	// key is the one to start with.
	key      string
	replaces []string
	// readySelectors cannot match a running server. It is nil if there are none, and for a world, because a join ignores them.
	readySelectors json.RawMessage
	// needs lists the features without which an endpoint would ignore a part of the request.
	needs      []string
	wait, load time.Duration
	// isMatch says that later calls have the same identity.
	isMatch, isWorld, isMultiCluster, isDryRun bool
	// namesMatch says that a selector names a running match by its ID, its server or one of its players.
	namesMatch bool
	// confirms is set for a confirmation: the name of the server.
	confirms string
}

type heldList struct {
	ListAction
	HoldSeconds int64 `json:"holdSeconds,omitempty"`
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:16])
}

// seconds rounds up, so that a limit is never shorter than asked.
func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

// encode is only for this package's own types, which always have a JSON form.
func encode(value any) json.RawMessage {
	text, _ := json.Marshal(value)
	return text
}

func with(labels map[string]string, key, value string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, labels)
	if value != "" {
		all[key] = value
	}
	return all
}

// isBareNumber reports whether d was written without a unit, such as 60, which is nanoseconds.
func isBareNumber(d time.Duration) bool { return d > 0 && d < 100*time.Microsecond }

func (r Request) validate() error {
	switch _, hasLabel := r.Labels[matchLabel]; {
	case r.Fleet == "" && len(r.Selectors) == 0:
		return invalid("the request needs a Fleet or Selectors")
	case r.Wait < 0 || r.ClaimTimeout < 0 || r.Load < 0:
		return invalid("Wait, ClaimTimeout and Load must be 0 or more: %v, %v, %v", r.Wait, r.ClaimTimeout, r.Load)
	case slices.ContainsFunc([]time.Duration{r.Wait, r.ClaimTimeout, r.Load, r.MaxLatency, cmp.Or(r.Seats, &Seats{}).Hold}, isBareNumber):
		return invalid("Wait, ClaimTimeout, Load, MaxLatency and Seats.Hold need a unit, such as 30 * time.Second")
	case slices.Contains(r.AlsoReplaces, ""):
		return invalid("AlsoReplaces must not have an empty name")
	case r.Backfill && (r.Seats == nil || r.World != ""):
		return invalid("Backfill needs Seats, and cannot be used with a World")
	case r.MatchID != "" && hasLabel:
		return invalid("MatchID sets the label %q, so Labels must not", matchLabel)
	case r.Seats == nil:
		return nil
	case r.Lists[r.Seats.list()].AddValues != nil:
		return invalid("Seats adds to the list %q, so Lists must not", r.Seats.list())
	}
	return r.Seats.validate()
}

func (s *Seats) validate() error {
	switch {
	case len(s.Players) == 0:
		return invalid("Seats.Players must list at least one player")
	case s.Hold < 0:
		return invalid("Seats.Hold must be positive: %v", s.Hold)
	case isBareNumber(s.Hold):
		return invalid("Seats.Hold needs a unit, such as 30 * time.Second")
	}
	return nil
}

func (s *Seats) holdSeconds() int64 { return seconds(cmp.Or(s.Hold, 30*time.Second)) }

func (s *Seats) list() string { return cmp.Or(s.List, "players") }

func (r Request) plan(defaultNamespace string) (plan, error) {
	if err := r.validate(); err != nil {
		return plan{}, err
	}
	r.Namespace = cmp.Or(r.Namespace, defaultNamespace)
	p := plan{body: r.selection(), identity: identityOf(r.Namespace, r.Fleet, r.MatchID), isDryRun: r.DryRun}
	lost := append([]string{r.Replaces}, r.AlsoReplaces...)
	slices.Sort(lost)
	p.replaces = slices.DeleteFunc(slices.Compact(lost), func(name string) bool { return name == "" })
	p.isWorld = r.World != ""
	p.namesMatch = slices.ContainsFunc(r.selectors(), func(s Selector) bool {
		_, hasID := s.MatchLabels[matchLabel]
		_, hasName := s.MatchLabels[nameLabel]
		return s.State == "ALLOCATED" && (hasID || hasName || s.Lists[cmp.Or(r.Seats, &Seats{}).list()].ContainsValue != "")
	})
	if ready := slices.DeleteFunc(r.selectors(), func(s Selector) bool { return s.State == "ALLOCATED" }); len(ready) > 0 && !p.isWorld {
		p.readySelectors = encode(ready)
	}
	// Players may come back to a world, and a replay would not admit them again.
	if p.isMatch = r.MatchID != "" && !p.isWorld; !p.isMatch {
		p.identity = rand.Text()
	}
	p.key = digest(p.identity)
	if !r.DryRun {
		p.wait, p.load = r.Wait, r.Load
	}
	p.isMultiCluster = r.MultiCluster || r.Region != "" || r.PolicySelector != nil || len(r.Latencies) > 0
	if p.isMultiCluster {
		p.body["multiClusterSetting"] = encode(r.multiClusterSetting())
	}
	need := func(feature string, isUsed bool) {
		if isUsed {
			p.needs = append(p.needs, feature)
		}
	}
	need("holds", r.Seats != nil)
	need("exclusive-key", p.isWorld)
	need("world-region", p.isWorld && p.isMultiCluster)
	need("exclude", p.isWorld && len(p.replaces) > 0)
	need("load", r.Load > 0)
	need("parameters", len(r.Parameters) > 0)
	need("claim", r.ClaimTimeout > 0)
	need("latencies", len(r.Latencies) > 0)
	need("dry-run", r.DryRun)
	return p, nil
}

func (r Request) selectors() []Selector {
	selectors := make([]Selector, max(1, len(r.Selectors)))
	copy(selectors, r.Selectors)
	for i, selector := range selectors {
		selectors[i].MatchLabels = with(selector.MatchLabels, fleetLabel, r.Fleet)
		selectors[i].State = State(strings.ToUpper(string(selector.State)))
	}
	var tried []Selector
	for _, selector := range selectors {
		if running := selector; r.Backfill && selector.State != "ALLOCATED" {
			running.State = "ALLOCATED"
			tried = append(tried, running)
		}
		tried = append(tried, selector)
	}
	return tried
}

func (r Request) selection() map[string]json.RawMessage {
	match := r.MatchID
	if match != "" && !labelValue.MatchString(match) {
		match = digest(match)
	}
	lists := map[string]heldList{}
	for name, action := range r.Lists {
		lists[name] = heldList{ListAction: action}
	}
	if r.Seats != nil {
		action := r.Lists[r.Seats.list()]
		action.AddValues = r.Seats.Players
		lists[r.Seats.list()] = heldList{action, r.Seats.holdSeconds()}
	}
	body := map[string]json.RawMessage{}
	for name, value := range map[string]any{
		"namespace":           r.Namespace,
		"gameServerSelectors": r.selectors(),
		"metadata": map[string]any{
			"labels":      with(r.Labels, matchLabel, match),
			"annotations": with(r.Annotations, matchLabel, r.MatchID),
		},
		"counters":            r.Counters,
		"lists":               lists,
		"scheduling":          r.Scheduling,
		"priorities":          r.Priorities,
		"claimTimeoutSeconds": seconds(r.ClaimTimeout),
		"loadSeconds":         seconds(r.Load),
		"parameters":          r.Parameters,
		"exclusiveKey":        r.World,
	} {
		switch text := encode(value); string(text) {
		case "null", "{}", "[]", `""`, "0":
		default:
			body[name] = text
		}
	}
	return body
}

func (r Request) multiClusterSetting() map[string]any {
	milliseconds := func(d time.Duration) int64 { return d.Round(time.Millisecond).Milliseconds() }
	latencies := []map[string]any{}
	for _, each := range r.Latencies {
		if each.RTT < 0 || each.RTT > unreachable {
			each.RTT = unreachable
		}
		latencies = append(latencies, map[string]any{"player": each.Player, "region": each.Region, "ms": milliseconds(each.RTT)})
	}
	setting := map[string]any{"enabled": true, "latencies": latencies, "maxLatencyMs": milliseconds(r.MaxLatency)}
	if r.PolicySelector != nil || r.Region != "" {
		policies := *cmp.Or(r.PolicySelector, &LabelSelector{})
		policies.MatchLabels = with(policies.MatchLabels, regionLabel, r.Region)
		setting["policySelector"] = policies
	}
	return setting
}
