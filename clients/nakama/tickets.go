package nakama

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"regexp"
	"strings"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

const maxPlayersLimit = 1000

// userID has no ".", so that a game cannot take one user's ticket for another's. Nakama's own IDs are UUIDs.
var userID = regexp.MustCompile(`^[\w-]{1,128}$`)

// ticket is the user's ID, a dot and a signature. It is the same on every node, so a repeated Join takes no second seat.
func (s settings) ticket(match, user string) string {
	signature := hmac.New(sha256.New, []byte(s.ticketSecret))
	signature.Write([]byte(match + "." + user))
	return user + "." + hex.EncodeToString(signature.Sum(nil)[:16])
}

func (s settings) isTicket(match, text string) bool {
	user, _, _ := strings.Cut(text, ".")
	return hmac.Equal([]byte(text), []byte(s.ticket(match, user)))
}

// sessions has one entry for each distinct user, whose SessionId is empty in a match without seats.
// The seats are nil if there are none to hold.
func (s settings) sessions(r *record, users []string) ([]*runtime.SessionInfo, *allocator.Seats, error) {
	if len(users) > maxPlayersLimit {
		return nil, nil, invalid("userIds must have at most %d entries, got %d", maxPlayersLimit, len(users))
	}
	var sessions []*runtime.SessionInfo
	var tickets []string
	seen := map[string]bool{}
	for i, user := range users {
		if seen[user] {
			continue
		}
		seen[user] = true
		session := &runtime.SessionInfo{UserId: user}
		if r.HasSeats {
			// The value is not quoted, in case it is a ticket that was passed by mistake.
			if !userID.MatchString(user) {
				return nil, nil, invalid(`userIds[%d] must have 1 to 128 letters, digits, "-" and "_"`, i)
			}
			session.SessionId = s.ticket(r.ID, user)
			tickets = append(tickets, session.SessionId)
		}
		sessions = append(sessions, session)
	}
	if tickets == nil {
		return sessions, nil, nil
	}
	return sessions, &allocator.Seats{Players: tickets, List: seatList, Hold: s.hold}, nil
}
