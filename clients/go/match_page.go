package allocator

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

const defaultPageSize = 100

// MatchPage is one page of ListMatches.
type MatchPage struct {
	// Matches can be shorter than the PageSize on any page.
	Matches []*Match
	// NextPageToken is empty on the last page.
	NextPageToken string
	// Unreachable has the clusters and URLs whose matches are missing from this page.
	Unreachable []string
}

// ListMatchesPage returns one page of ListMatches, and fails only if no cluster responds.
// pageToken is the NextPageToken of the previous page, or empty for the first.
func (c *Client) ListMatchesPage(ctx context.Context, filter MatchFilter, pageToken string) (*MatchPage, error) {
	type reply struct {
		pages []*answer
		err   error
	}
	clusters := c.clusters()
	replies := atOnce(clusters, func(endpoints []*endpoint) reply {
		pages, err := c.ask(ctx, c.listQuestion(filter, pageToken, endpoints))
		return reply{pages, err}
	})
	page := &MatchPage{}
	var pages []*answer
	for i, r := range replies {
		if r.err != nil {
			page.Unreachable = append(page.Unreachable, clusters[i][0].url)
			continue
		}
		pages, page.Unreachable = append(pages, r.pages[0]), append(page.Unreachable, r.pages[0].Unreachable...)
		// Beyond the lowest token, a cluster has matches that it has not listed yet.
		if token := r.pages[0].NextPageToken; token != "" {
			page.NextPageToken = min(token, cmp.Or(page.NextPageToken, token))
		}
	}
	if isCanceled(ctx) {
		return nil, context.Canceled
	} else if len(pages) == 0 {
		return nil, replies[0].err
	}
	for _, a := range pages {
		for _, each := range a.Matches {
			m := each.toMatch(cmp.Or(filter.Namespace, c.namespace), a.source.url)
			if page.NextPageToken == "" || m.position() <= page.NextPageToken {
				page.Matches = append(page.Matches, m)
			}
		}
	}
	slices.SortStableFunc(page.Matches, func(a, b *Match) int { return strings.Compare(a.position(), b.position()) })
	// Clusters with policies also list each other's matches.
	page.Matches = slices.CompactFunc(page.Matches, func(a, b *Match) bool { return a.position() == b.position() })
	if size := cmp.Or(max(filter.PageSize, 0), defaultPageSize); len(page.Matches) > size {
		page.Matches, page.NextPageToken = page.Matches[:size], page.Matches[size-1].position()
	}
	slices.Sort(page.Unreachable)
	page.Unreachable = slices.Compact(page.Unreachable)
	return page, nil
}

// position gives the order in which every cluster lists its matches. Any position is a page token.
func (m *Match) position() string {
	serverUID, _, _ := strings.Cut(m.MatchUID, "/")
	return m.Name + "/" + serverUID
}

// clusters returns the endpoints of each cluster.
func (c *Client) clusters() (clusters [][]*endpoint) {
	if c.sameCluster {
		return [][]*endpoint{c.endpoints}
	}
	for _, e := range c.endpoints {
		clusters = append(clusters, []*endpoint{e})
	}
	return clusters
}

func (c *Client) listQuestion(filter MatchFilter, pageToken string, cluster []*endpoint) question {
	filter.Namespace = cmp.Or(filter.Namespace, c.namespace)
	// Without free seats, there is no filter to send.
	if filter.FreeSeats == 0 {
		filter.List = ""
	}
	request := struct {
		MatchFilter
		PageToken string `json:"pageToken"`
	}{filter, pageToken}
	return question{method: "list", body: encode(request), endpoints: cluster, sameCluster: true, hasOthers: len(cluster) < len(c.endpoints)}
}
