package allocator

import (
	"cmp"
	"slices"
)

// maxNameLength is longer than any name that an allocator gives. A much longer one could make it refuse the whole request.
const maxNameLength = 255

// place is where results are checked.
type place struct{ endpoint, namespace, region, source string }

func (p place) name() MatchName {
	return MatchName{Endpoint: p.endpoint, Namespace: p.namespace, Region: p.region}
}

// group has the results that share a place.
type group struct {
	place
	// home is the endpoint that returned them, if they say so.
	home *endpoint
	// results is by MatchUID. Rooms on a shared server have the same one.
	results map[string][]MatchName
}

// toGroups reports the results that cannot be checked, and leaves them out.
func (c *Client) toGroups(results []*Allocation, report func(error, MatchName)) map[place]*group {
	groups := map[place]*group{}
	for _, result := range results {
		result = cmp.Or(result, &Allocation{})
		r := result.MatchName()
		if r.Name == "" || r.MatchUID == "" || max(len(r.Name), len(r.MatchUID)) > maxNameLength {
			report(invalid("the result has no valid Name or MatchUID: a client in another language may have stored it"), r)
			continue
		}
		p := place{r.Endpoint, cmp.Or(r.Namespace, c.namespace), r.Region, result.Source}
		if groups[p] == nil {
			groups[p] = &group{place: p, results: map[string][]MatchName{}}
		}
		if same := groups[p].results[r.MatchUID]; len(same) > 0 && same[0].Name != r.Name {
			report(invalid("another result has this MatchUID, and the name %s", same[0].Name), r)
		} else if !slices.ContainsFunc(same, func(each MatchName) bool { return each.MatchID == r.MatchID }) {
			groups[p].results[r.MatchUID] = append(same, r)
		}
	}
	for p, g := range groups {
		if at := slices.IndexFunc(c.endpoints, func(e *endpoint) bool { return baseOf(e.url) == baseOf(p.endpoint) }); at >= 0 {
			g.home = c.endpoints[at]
		} else if p.endpoint != "" {
			// Any other cluster would say that it does not have these matches, although they may be running.
			message := "the results' endpoint is not a URL of this client: add it, or change it in the results"
			report(&Error{Kind: ErrInvalidRequest, Reason: "UNKNOWN_ENDPOINT", Message: message, Endpoint: p.endpoint}, p.name())
			delete(groups, p)
		}
	}
	return groups
}
