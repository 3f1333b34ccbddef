package driver

import (
	"errors"
	"math"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
	"stadion.dev/nakama"
)

func TestMalformedSettingIsNamed(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("hush", 8)
	for _, each := range []struct {
		name     string
		settings env
	}{
		{"STADION_URL", env{"STADION_URL": ""}},
		{"STADION_URL", env{"STADION_URL": "127.0.0.1:8743"}},
		{"STADION_URL", env{"STADION_URL": "http://me:hush@127.0.0.1"}},
		{"STADION_URL", env{"STADION_URL": allocatorURL + "/," + allocatorURL}},
		{"STADION_URL", env{"STADION_URL": "http://stadion.invalid", "STADION_TOKEN": "hush"}},
		{"STADION_FLEET", env{"STADION_FLEET": ""}},
		{"STADION_FLEET", env{"STADION_FLEET": "my fleet"}},
		{"STADION_NAMESPACE", env{"STADION_NAMESPACE": "Games"}},
		{"STADION_TOKEN", env{"STADION_TOKEN": "hush hush"}},
		{"STADION_TOKEN_FILE", env{"STADION_TOKEN_FILE": "/hush"}},
		{"STADION_CA_FILE", env{"STADION_CA_FILE": "go.mod"}},
		{"STADION_KEY_FILE", env{"STADION_CERT_FILE": "go.mod"}},
		{"STADION_CERT_FILE", env{"STADION_CERT_FILE": "go.mod", "STADION_KEY_FILE": "go.mod"}},
		{"STADION_WAIT_SECONDS", env{"STADION_WAIT_SECONDS": "30s"}},
		{"STADION_WAIT_SECONDS", env{"STADION_WAIT_SECONDS": "601"}},
		{"STADION_HOLD_SECONDS", env{"STADION_HOLD_SECONDS": "0"}},
		{"STADION_CLAIM_SECONDS", env{"STADION_CLAIM_SECONDS": "-1"}},
		{"STADION_LOAD_SECONDS", env{"STADION_CLAIM_SECONDS": "30", "STADION_LOAD_SECONDS": "30"}},
		{"STADION_LABELS", env{"STADION_LABELS": "mode,a/b"}},
		{"STADION_LABELS", env{"STADION_LABELS": "parameters"}},
		{"STADION_SEATS", env{"STADION_SEATS": "yes"}},
		{"STADION_REJOIN", env{"STADION_REJOIN": "yes"}},
		{"STADION_SEAT is", env{"STADION_SEAT": "true"}},
		{"STADION_TICKET_SECRET", env{"STADION_SEATS": "true"}},
		{"STADION_TICKET_SECRET", env{"STADION_SEATS": "true", "STADION_TICKET_SECRET": secret[1:]}},
		{"STADION_TICKET_SECRET", env{"STADION_SEATS": "true", "STADION_TICKET_SECRET": secret, "STADION_TOKEN": secret}},
	} {
		_, err := start(t, "empty", env{"STADION_TOKEN": ""}, each.settings)
		contains(t, err, each.name)
		lacks(t, err, "hush")
	}
}

// It runs alone, because the check gives up on an allocator that the other tests keep busy.
func TestRefusedSettingIsLogged(t *testing.T) {
	for name, settings := range map[string]env{
		"check STADION_FLEET":         {"STADION_FLEET": "missing"},
		"STADION_NAMESPACE":           {"STADION_NAMESPACE": "missing"},
		"check STADION_MULTI_CLUSTER": {"STADION_MULTI_CLUSTER": "true"},
		"check STADION_TOKEN":         {"STADION_TOKEN": "wrong"},
		"check STADION_URL":           proxy(t, func(call) *http.Response { return nil }),
		`"read" and "end"`:            {"STADION_TOKEN": os.Getenv("TOKEN_WITHOUT_END")},
	} {
		contains(t, newNode(t, "empty", settings).log, name)
	}
	equal(t, newNode(t, "empty", env{"STADION_WAIT_SECONDS": "600"}).log.String(), "")
}

func TestSettingsAreCheckedWithAnotherCluster(t *testing.T) {
	hub := env{"STADION_NAMESPACE": "hub", "STADION_MULTI_CLUSTER": "true"}
	equal(t, newNode(t, "elsewhere", hub).log.String(), "")
	contains(t, newNode(t, "elsewhere", hub, env{"STADION_TOKEN": os.Getenv("TOKEN_WITHOUT_END")}).log, `"read" and "end"`)
}

func TestWrongArgumentsAreRefused(t *testing.T) {
	t.Parallel()
	n := newNode(t, "empty", withSeats, env{"STADION_LABELS": "mode"})
	never := func(runtime.FmCreateStatus, *runtime.InstanceInfo, []*runtime.SessionInfo, metadata, error) {
		t.Error("a refused Create called back")
	}
	for _, each := range []struct {
		field      string
		maxPlayers int
		users      []string
		data       metadata
	}{
		{"maxPlayers", 0, nil, nil},
		{"maxPlayers", 1001, nil, nil},
		{"maxPlayers", 1, []string{"ana", "ben"}, nil},
		{"userIds[1]", 2, []string{"ana", "ana.hush"}, nil},
		{"userIds[0]", 2, []string{"ana\n"}, nil},
		{"userIds[0]", 2, []string{""}, nil},
		{`"private"`, 2, nil, metadata{"private": "true"}},
		{`"mode"`, 2, nil, metadata{"mode": "capture the flag"}},
		{`"mode"`, 2, nil, metadata{"mode": []string{"ctf"}}},
		{`"parameters"`, 2, nil, metadata{"parameters": "hush"}},
		{"JSON", 2, nil, metadata{"skill": math.NaN()}},
		{"16384 bytes", 2, nil, metadata{"text": strings.Repeat("x", 16<<10)}},
	} {
		_, err := n.Create(t.Context(), each.maxPlayers, each.users, nil, each.data, never)
		is(t, err, nakama.ErrInvalid)
		contains(t, err, each.field)
		lacks(t, err, "hush")
	}
	for _, query := range []string{"mode", "mode=", "=ctf", "map=dust", "mode=a mode=b", "mode=a,b", "+value.mode:ctf", "free>=0", "free>=x", "free>1", "!mode", "draining"} {
		_, _, err := n.List(t.Context(), query, 10, "")
		is(t, err, nakama.ErrInvalid)
		contains(t, err, "query term")
	}
	_, _, err := newNode(t, "empty").List(t.Context(), "free>=1", 10, "")
	contains(t, err, "STADION_SEATS")
	_, _, err = n.List(t.Context(), "", -1, "")
	is(t, err, nakama.ErrInvalid)
	for _, cursor := range []string{"page 2", strings.Repeat("x", 1<<17)} {
		_, _, err = n.List(t.Context(), "", 10, cursor)
		is(t, err, allocator.ErrInvalidRequest)
		contains(t, err, "cursor")
	}
	for _, id := range []string{"", "match-17", strings.Repeat("0", 32)} {
		is(t, errorOf(n.Get(t.Context(), id)), nakama.ErrNotFound)
		is(t, errorOf(n.join(id, "ana")), nakama.ErrNotFound)
		is(t, n.Delete(t.Context(), id), nakama.ErrNotFound)
	}
	is(t, n.Update(t.Context(), "id", 1, nil), errors.ErrUnsupported)
	is(t, errorOf(n.Join(t.Context(), "id", []string{"ana"}, map[string]string{"team": "red"})), errors.ErrUnsupported)
}
