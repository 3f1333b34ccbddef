package nakama

import (
	"context"
	"encoding/json"
	"time"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

const (
	collection = "stadion_open_matches"
	// systemUser owns the objects. A player can write to any collection, but only as the owner.
	systemUser      = "00000000-0000-0000-0000-000000000000"
	storagePageSize = 500
	storageTimeout  = 10 * time.Second
)

// openMatch is a match whose end has not been handled. It has no ticket and no launch parameter.
type openMatch struct {
	// ID is the object's key.
	ID      string   `json:"-"`
	UserIDs []string `json:"userIds"`
	// Metadata is JSON in a string, because PostgreSQL refuses some JSON, such as "\u0000".
	Metadata string `json:"metadata"`

	Name      string `json:"name"`
	MatchUID  string `json:"matchUid"`
	Namespace string `json:"namespace"`
	Fleet     string `json:"fleet"`
	Region    string `json:"region"`
	Source    string `json:"source"`
	Endpoint  string `json:"endpoint"`
}

func newOpenMatch(r *record, sessions []*runtime.SessionInfo, server *allocator.Allocation) *openMatch {
	match := &openMatch{
		ID: r.ID, Metadata: string(r.Metadata), Name: server.Name, MatchUID: server.MatchUID,
		Namespace: server.Namespace, Fleet: server.Fleet, Region: server.Region, Source: server.Source, Endpoint: server.Endpoint,
	}
	for _, session := range sessions {
		match.UserIDs = append(match.UserIDs, session.UserId)
	}
	return match
}

func (o *openMatch) allocation() *allocator.Allocation {
	return &allocator.Allocation{
		MatchID: o.ID, Name: o.Name, MatchUID: o.MatchUID,
		Namespace: o.Namespace, Fleet: o.Fleet, Region: o.Region, Source: o.Source, Endpoint: o.Endpoint,
	}
}

// storage keeps the open matches in Nakama's database, for all of its nodes.
type storage struct{ nk runtime.NakamaModule }

func (s storage) write(ctx context.Context, match *openMatch) error {
	value, err := json.Marshal(match)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, storageTimeout)
	defer cancel()
	_, err = s.nk.StorageWrite(ctx, []*runtime.StorageWrite{{
		Collection: collection, Key: match.ID, UserID: systemUser, Value: string(value),
		PermissionRead: runtime.STORAGE_PERMISSION_NO_READ, PermissionWrite: runtime.STORAGE_PERMISSION_NO_WRITE,
	}})
	return err
}

// delete also succeeds if the object does not exist.
func (s storage) delete(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, storageTimeout)
	defer cancel()
	return s.nk.StorageDelete(ctx, []*runtime.StorageDelete{{Collection: collection, Key: id, UserID: systemUser}})
}

// readAll returns the matches by ID. That of a malformed object has only its ID, so EndedMatches reports it and goes on.
func (s storage) readAll(ctx context.Context) (map[string]*openMatch, error) {
	matches := map[string]*openMatch{}
	for cursor, hasMore := "", true; hasMore; hasMore = cursor != "" {
		limited, cancel := context.WithTimeout(ctx, storageTimeout)
		objects, next, err := s.nk.StorageList(limited, "", systemUser, collection, storagePageSize, cursor)
		cancel()
		if err != nil {
			return nil, err
		}
		for _, object := range objects {
			match := &openMatch{ID: object.Key}
			if json.Unmarshal([]byte(object.Value), match) != nil {
				match = &openMatch{ID: object.Key}
			}
			matches[match.ID] = match
		}
		cursor = next
	}
	return matches, nil
}
