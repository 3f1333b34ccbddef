package allocator

import (
	"cmp"
	"maps"
)

type matchKey struct {
	place
	matchUID string
}

// knownEnds owns the ends of the matches that the backend names. A match's first end wins, so an outcome never changes.
// An end is forgotten with the first round that does not name its match.
type knownEnds struct {
	groups map[place]*group
	ends   map[matchKey]*responseBody
}

// prune starts a round with these results.
func (k *knownEnds) prune(groups map[place]*group) {
	k.groups = groups
	maps.DeleteFunc(k.ends, func(key matchKey, _ *responseBody) bool { return !k.isNamed(key) })
}

// unknownIn returns the matches that still need a check.
func (k *knownEnds) unknownIn(g *group) (matchUIDs []string) {
	for matchUID := range g.results {
		if k.ends[matchKey{g.place, matchUID}] == nil {
			matchUIDs = append(matchUIDs, matchUID)
		}
	}
	return matchUIDs
}

// add returns the end of each of the match's results. It returns none if the match has an end, or is not named.
func (k *knownEnds) add(key matchKey, end *responseBody) []*Match {
	if !k.isNamed(key) || k.ends[key] != nil {
		return nil
	}
	k.ends[key] = end
	return toEnds(k.groups[key.place], key.matchUID, end)
}

func (k *knownEnds) all() (ends []*Match) {
	for key, end := range k.ends {
		ends = append(ends, toEnds(k.groups[key.place], key.matchUID, end)...)
	}
	return ends
}

func (k *knownEnds) isNamed(key matchKey) bool {
	g := k.groups[key.place]
	return g != nil && g.results[key.matchUID] != nil
}

func toEnds(g *group, matchUID string, end *responseBody) (ends []*Match) {
	for _, result := range g.results[matchUID] {
		m := end.toMatch(g.namespace, g.endpoint)
		m.State, m.Outcome = "Ended", cmp.Or(m.Outcome, OutcomeUnknown)
		m.Name, m.MatchUID, m.MatchID = result.Name, result.MatchUID, result.MatchID
		m.Fleet, m.World, m.Region = cmp.Or(result.Fleet, m.Fleet), cmp.Or(result.World, m.World), cmp.Or(result.Region, m.Region)
		ends = append(ends, m)
	}
	return ends
}
