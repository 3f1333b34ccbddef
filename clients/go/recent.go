package allocator

import (
	"cmp"
	"sync"
)

const maxMatches = 10_000

type placement struct {
	endpoints []*endpoint
	key       string
	// isUnknown says that the match only may have a server there.
	isUnknown bool
	server    *knownServer
}

// knownServer may have a match's players.
type knownServer struct {
	name, region string
	endpoint     *endpoint
	// followsFailover says that the call that took it may have leaked another.
	followsFailover bool
}

func identityOf(namespace, fleet, matchID string) string {
	return namespace + "\n" + fleet + "\n" + matchID
}

// recentMatches knows where matches got their servers. Starting elsewhere, a repeat could take a second one.
type recentMatches struct {
	mu           sync.Mutex
	newer, older map[string]*placement
}

func (m *recentMatches) get(identity string) *placement {
	m.mu.Lock()
	defer m.mu.Unlock()
	return cmp.Or(m.newer[identity], m.older[identity])
}

func (m *recentMatches) set(identity string, p *placement) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.newer == nil || len(m.newer) >= maxMatches {
		m.newer, m.older = map[string]*placement{}, m.newer
	}
	m.newer[identity] = p
}
