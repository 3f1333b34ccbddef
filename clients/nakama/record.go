package nakama

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

const (
	recordAnnotation = "nakama.stadion.dev/match"
	// Labels only narrow a list down. They can be left over from an earlier match, so the record decides.
	listedLabel = "nakama.stadion.dev/listed"
	labelPrefix = "metadata.nakama.stadion.dev/"

	// These keys of Create's metadata have a meaning of their own.
	privateKey    = "private"
	parametersKey = "parameters"

	maxMetadataBytes = 16 << 10
	seatList         = "players"
)

var matchID = regexp.MustCompile(`^[0-9a-f]{32}$`)

// newMatchID is random, unlike Nakama's callback IDs, so that one ID does not reveal another.
func newMatchID() string {
	id := make([]byte, 16)
	rand.Read(id)
	return hex.EncodeToString(id)
}

// record is what Create stores on a match's server. An annotation outlasts the game's Ready(), so the record has its match's ID.
type record struct {
	ID        string            `json:"id"`
	IsPrivate bool              `json:"private,omitempty"`
	HasSeats  bool              `json:"seats,omitempty"`
	Labels    map[string]string `json:"labels,omitempty"`
	Metadata  json.RawMessage   `json:"metadata"`
	// Members has a hash for each user of Create, if the match is private and STADION_REJOIN is on.
	Members []string `json:"members,omitempty"`
}

// newRecord copies the metadata, without the launch parameters.
func newRecord(s settings, metadata map[string]any) (*record, error) {
	r := &record{ID: newMatchID(), HasSeats: s.hasSeats, Labels: map[string]string{}}
	if value, isGiven := metadata[privateKey]; isGiven {
		var isBool bool
		if r.IsPrivate, isBool = value.(bool); !isBool {
			return nil, invalid("metadata[%q] must be a bool, got %T", privateKey, value)
		}
	}
	shown := map[string]any{}
	maps.Copy(shown, metadata)
	delete(shown, parametersKey)
	var err error
	if r.Metadata, err = json.Marshal(shown); err != nil {
		return nil, invalid("metadata must have a JSON form: %v", err)
	} else if len(r.Metadata) > maxMetadataBytes {
		return nil, invalid("metadata must have at most %d bytes as JSON, got %d", maxMetadataBytes, len(r.Metadata))
	}
	for _, key := range s.labels {
		// A string, a number and a bool each have the text of their JSON form.
		encoded, _ := json.Marshal(shown[key])
		var text string
		if json.Unmarshal(encoded, &text) != nil {
			text = string(encoded)
		}
		if text != "" && !labelValue.MatchString(text) {
			return nil, invalid("metadata[%q] is in STADION_LABELS, so it must have %s, got %.80q", key, labelRule, text)
		}
		r.Labels[key] = text
	}
	return r, nil
}

// memberHash differs in each match, so that a reader of the servers cannot follow a user whose ID they do not know.
func (r *record) memberHash(user string) string {
	hash := sha256.Sum256([]byte(r.ID + "." + user))
	return hex.EncodeToString(hash[:16])
}

func (r *record) addMembers(sessions []*runtime.SessionInfo) {
	for _, session := range sessions {
		r.Members = append(r.Members, r.memberHash(session.UserId))
	}
}

// hasMembers is false without users, because a Join returns the address even then.
func (r *record) hasMembers(users []string) bool {
	isStranger := func(user string) bool { return !slices.Contains(r.Members, r.memberHash(user)) }
	return len(users) > 0 && !slices.ContainsFunc(users, isStranger)
}

// serverLabels has every declared key, even without a value, to overwrite those of the server's last match.
func (r *record) serverLabels() map[string]string {
	labels := map[string]string{listedLabel: fmt.Sprint(!r.IsPrivate)}
	for key, value := range r.Labels {
		labels[labelPrefix+key] = value
	}
	return labels
}

// recordOf returns nil unless Create made the server's current match. Another caller may have added a match of its own since.
func recordOf(match *allocator.Match) *record {
	var r record
	if json.Unmarshal([]byte(match.Annotations[recordAnnotation]), &r) != nil || !matchID.MatchString(r.ID) {
		return nil
	}
	if r.ID != match.MatchID && !slices.Contains(match.MatchIDLabels, r.ID) {
		return nil
	}
	return &r
}

// instance takes no label, annotation or list value from the server, because those can hold join tickets.
func (r *record) instance(match *allocator.Match) *runtime.InstanceInfo {
	info := &runtime.InstanceInfo{
		Id: r.ID, ConnectionInfo: connectionTo(match), CreateTime: match.StartedAt, PlayerCount: match.Lists[seatList].Count,
		Status: match.State, Metadata: map[string]any{},
	}
	_ = json.Unmarshal(r.Metadata, &info.Metadata)
	return info
}

func connectionTo(match *allocator.Match) *runtime.ConnectionInfo {
	if net.ParseIP(match.Address) != nil {
		return &runtime.ConnectionInfo{IpAddress: match.Address, Port: match.Port}
	}
	info := &runtime.ConnectionInfo{DnsName: match.Address, Port: match.Port}
	if i := slices.IndexFunc(match.Addresses, func(a allocator.Address) bool { return a.Type == "ExternalIP" }); i >= 0 {
		info.IpAddress = match.Addresses[i].Address
	}
	return info
}
