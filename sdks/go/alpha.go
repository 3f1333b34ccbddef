package sdk

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// Alpha tracks players. It requires the PlayerTracking feature gate.
type Alpha struct{ transport *transport }

// playerResponse has the fields of all player responses. Each response sets one.
type playerResponse struct {
	Bool  bool     `json:"bool"`
	Count int64    `json:"count,string"`
	List  []string `json:"list"`
}

// PlayerConnect adds a player. It returns false if the player was already connected.
func (a *Alpha) PlayerConnect(id string) (bool, error) {
	response, err := a.call(http.MethodPost, "connect", fields{"playerID": id})
	return response.Bool, err
}

// PlayerDisconnect removes a player. It returns false if the player was not connected.
func (a *Alpha) PlayerDisconnect(id string) (bool, error) {
	response, err := a.call(http.MethodPost, "disconnect", fields{"playerID": id})
	return response.Bool, err
}

// SetPlayerCapacity sets the maximum number of players.
func (a *Alpha) SetPlayerCapacity(capacity int64) error {
	_, err := a.call(http.MethodPut, "capacity", intField("count", capacity))
	return err
}

// GetPlayerCapacity returns the maximum number of players.
func (a *Alpha) GetPlayerCapacity() (int64, error) {
	response, err := a.call(http.MethodGet, "capacity", nil)
	return response.Count, err
}

// GetPlayerCount returns the number of connected players.
func (a *Alpha) GetPlayerCount() (int64, error) {
	response, err := a.call(http.MethodGet, "count", nil)
	return response.Count, err
}

// IsPlayerConnected reports whether a player is connected.
func (a *Alpha) IsPlayerConnected(id string) (bool, error) {
	// The route for one player cannot address an ID that contains a slash, as Base64 IDs do.
	if strings.Contains(id, "/") {
		ids, err := a.GetConnectedPlayers()
		return slices.Contains(ids, id), err
	}
	response, err := a.call(http.MethodGet, "connected/"+url.PathEscape(id), nil)
	return response.Bool, err
}

// GetConnectedPlayers returns the IDs of the connected players.
func (a *Alpha) GetConnectedPlayers() ([]string, error) {
	response, err := a.call(http.MethodGet, "connected", nil)
	return response.List, err
}

func (a *Alpha) call(method, path string, body fields) (playerResponse, error) {
	return a.transport.fetch[playerResponse](method, "/alpha/player/"+path, body)
}
